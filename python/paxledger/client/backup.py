"""Backups of the cluster, as `paxledger backup` writes them."""

from __future__ import annotations

import logging
import os
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

from paxledger import _core
from paxledger._paths import typed_path
from paxledger.coordination.holds import delay_ms
from paxledger.errors import BadRequest, IncompleteBackup, VerificationError
from paxledger.transport.calls import Caller, Outcome, error_from
from paxledger.transport.connection import seconds, whole
from paxledger.transport.styles import waits
from paxledger.transport.waits import Steps, Wait, outcome_of

_log = logging.getLogger("paxledger")

_KEEP_MAX = 100_000


@dataclass(frozen=True, kw_only=True)
class Backup:
    """What `Client.backup` has saved.

    Attributes:
        file: The file. With `keep`, it is the newest one of the folder.
        revision: The newest revision in the file.
        height: The height of its last checkpoint.
        history_checked: False if the checkpoint that the client remembers was too old to prove
            that the history continues it. The signatures are checked in any case.
        keys: The number of keys; None with `history`.
        messages: The number of messages; None with `history`. Finished ones are left out.
        first_revision: The oldest revision that `restore --at` reaches; None without `history`.
        history_revision: The file has every change after this revision; None without `history`.
        new_blocks: The number of blocks that this call has added.
        removed: The names of the old files that `keep` has removed.
        lacks: A sentence for each missing part. It is empty, except in an `IncompleteBackup`.
    """

    file: Path
    revision: int
    height: int
    history_checked: bool
    keys: int | None = None
    messages: int | None = None
    first_revision: int | None = None
    history_revision: int | None = None
    new_blocks: int = 0
    removed: tuple[str, ...] = ()
    lacks: tuple[str, ...] = ()


class BackupCalls(Caller):
    """The method `backup` of `Client` and `AsyncClient`."""

    @waits
    def backup(
        self,
        path: str | os.PathLike[str],
        *,
        history: bool = False,
        keep: int | None = None,
        new_after: float | timedelta | None = None,
        timeout: float | None = None,
    ) -> Steps[Backup]:
        """Save all keys, messages and users to a file, for `paxledger restore`.

        The file has every write that was acknowledged before the call. It is verified with the
        client's `keys` and `trust_file`. In a secured cluster, the user must be an administrator.
        Warnings go to the logger `paxledger`.

        Ctrl-C, cancelling the task or closing the client stops the backup. An existing file then
        stays valid.

        Args:
            path: The file, or with `keep` a folder.
            history: Save every change, for a point-in-time restore. Later calls add to the file.
            keep: Rotate the files of the folder, and keep this number of complete ones. It needs
                `history`.
            new_after: Begin a new file when the newest has this age, in seconds or as a
                `timedelta`; by default 7 days. It needs `keep`.
            timeout: Seconds for each request.

        Raises:
            IncompleteBackup: A file was written, but something is missing.
            ConfigurationError: The existing file is no earlier backup of this cluster.
            Pruned: The nodes no longer have the blocks that continue the file; name a new one.
            VerificationError: The existing file is damaged, or a proof of the nodes is wrong.
            ProcessError: The file cannot be written.

        Example:
            >>> import tempfile
            >>> revision = db.put("mode", "safe")
            >>> with tempfile.TemporaryDirectory() as folder:
            ...     db.backup(f"{folder}/monday.backup").revision >= revision
            True
        """
        if keep is not None and not history:
            raise BadRequest("keep needs history=True")
        if new_after is not None and keep is None:
            raise BadRequest("new_after needs keep")
        job = _core.BackupJob(
            self._core,
            path=typed_path(path, "path").absolute(),
            history=bool(history),
            keep=0 if keep is None else whole(keep, "keep", 1, _KEEP_MAX),
            new_after_ms=None if new_after is None else delay_ms(new_after, "new_after"),
            timeout=None if timeout is None else seconds(timeout, "timeout"),
        )
        outcome = yield from outcome_of(Wait(job.start), undo=job.cancel)
        for note in job.notes():
            _log.warning("backup: %s", note.removeprefix("warning: "))
        return _complete_backup(job, outcome)


def _complete_backup(job: _core.BackupJob, outcome: Outcome) -> Backup:
    """Return the result of a job that has ended. Raise unless the backup is complete."""
    if outcome.code:
        error = error_from(outcome, "backup")
        if isinstance(error, VerificationError):
            error.evidence = job.evidence()
        raise error
    saved = Backup(**job.fields())
    if saved.lacks:
        incomplete = IncompleteBackup(f"backup: saved {saved.file}, but {'; '.join(saved.lacks)}")
        incomplete.backup = saved
        raise incomplete
    return saved
