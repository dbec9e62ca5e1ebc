"""Tries the front as those who must stay out, by JSON and by gRPC."""

from __future__ import annotations

from .drill import Drill, etcd_request
from .shell import Failure

OWN_KEY, FOREIGN_KEY = "app/shop/0", "app/config/0"


def _reads(key: str, token: str = "") -> tuple[str, ...]:
    """Return the lines that read a key. `token` is a word for the shell."""
    return (
        f"etcd kv/range {etcd_request(key=key.encode())} {token}",
        f"TOKEN={token} grpc KV/Range {key}",
    )


def _logins(user: str, password: str) -> tuple[str, ...]:
    return f"log_in {user} {password}", f"grpc Auth/Authenticate {user} {password}"


def _expect(drill: Drill, lines: tuple[str, ...], refusal: str | None) -> None:
    for line in lines:
        outcome = drill.shell.probe(line)
        if refusal is None and outcome.code != 0:
            raise Failure(f"the front must serve `{line}`, but gives {outcome}")
        if refusal is not None and refusal not in outcome.errors:
            raise Failure(f"the front must say `{refusal}`, but gives {outcome}")


def expect_locked(drill: Drill) -> None:
    """Fail the seed unless the front serves neither a stranger nor a user."""
    _expect(drill, _reads(OWN_KEY) + _logins("alice", drill.model.facts.password), "is locked")


def check_front(drill: Drill) -> None:
    """The front serves its present users, and no stranger, removed user, old password or token."""
    facts = drill.model.facts
    alice = f'"$(log_in alice {facts.password})"'
    _expect(drill, _reads(OWN_KEY, alice), None)
    _expect(drill, _reads(FOREIGN_KEY, alice), "permission denied")
    _expect(drill, _reads(OWN_KEY), "user name is empty")
    for guest in drill.all_guests:
        refusal = None if guest == facts.guest else "authentication failed"
        _expect(drill, _logins(guest, "example"), refusal)
    for password in drill.all_passwords:
        refusal = None if password == facts.password else "authentication failed"
        _expect(drill, _logins("alice", password), refusal)
    for file in drill.old_tokens:
        _expect(drill, _reads(OWN_KEY, f'"$(<{file})"'), "invalid auth token")
