"""The programs of a check, and how they reach other processes."""

from __future__ import annotations

import inspect
import io
import marshal
import os
import shlex
import shutil
import sys
import traceback
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from types import CodeType
from typing import Any

from paxledger.codecs import Codec
from paxledger.transport.connection import whole

WORKERS_MAX = 32


@dataclass(frozen=True)
class Role:
    """A program with settings of its own, for `check`.

    Attributes:
        program: A function or a coroutine function that takes a client; or a command, as a text or
            a list of words.
        workers: How many processes run it; by default the `workers` of the check.
        drain: Keep running after the other roles have stopped, until nothing is written any more.
            For consumers, so that `at_end` sees all work done.

    Example:
        >>> Role("./consume.sh", workers=2, drain=True).workers
        2
    """

    program: Callable[[Any], Any] | str | os.PathLike[str] | Sequence[str]
    workers: int | None = None
    drain: bool = False

    @property
    def is_command(self) -> bool:
        """Whether it is a command, and not a function."""
        return not callable(self.program)


def roles_of(program: Any, workers: int) -> dict[str, Role]:
    """Return the roles by their names, each with its `workers`, and commands as lists."""
    if isinstance(program, Mapping):
        named = list(program.items())
    else:
        is_list = isinstance(program, (list, tuple)) and not _is_words(program)
        named = [(None, each) for each in (program if is_list else [program])]
    roles: dict[str, Role] = {}
    for name, each in named:
        role = each if isinstance(each, Role) else Role(each)
        count = whole(workers if role.workers is None else role.workers, "workers", 1, WORKERS_MAX)
        role = replace(role, program=_checked(role.program), workers=count)
        name = _name_of(role.program) if name is None else name
        if not isinstance(name, str) or not name or name.startswith("-"):
            raise ValueError(f"invalid name of a role: {name!r}; use a word such as 'producer'")
        if name in roles:
            raise ValueError(f"two roles are called {name!r}; name them: {{'one': …, 'two': …}}")
        roles[name] = role
    if not roles:
        raise ValueError("there is no program to check; pass a function or a command")
    if sum(role.workers or 0 for role in roles.values()) > WORKERS_MAX:
        raise ValueError(f"a check has at most {WORKERS_MAX} workers in all; lower workers=")
    return roles


def _is_words(program: Any) -> bool:
    is_list = isinstance(program, (list, tuple)) and len(program) > 0
    return is_list and all(isinstance(word, (str, os.PathLike)) for word in program)


def _checked(program: Any) -> Any:
    if callable(program):
        if inspect.isgeneratorfunction(program) or inspect.isasyncgenfunction(program):
            raise TypeError(f"{_name_of(program)} has `yield`, so calling it would run nothing")
        if not takes(program, 1):
            raise TypeError(f"{_name_of(program)} must take one argument, the client")
        return program
    if isinstance(program, (str, os.PathLike)):
        program = shlex.split(program) if isinstance(program, str) else [program]
    if not _is_words(program):
        raise TypeError(f"a program is a function or a command, not {program!r:.60}")
    if shutil.which(program[0]) is None:
        raise FileNotFoundError(f"no such command, or not executable: {os.fspath(program[0])!r}")
    return [os.fspath(word) for word in program]


def takes(function: Callable[..., Any], count: int) -> bool:
    """Return whether a function can be called with `count` arguments."""
    try:
        inspect.signature(function).bind(*[None] * count)
    except TypeError:
        return False
    except ValueError:  # Some built-in functions have no signature.
        pass
    return True


def _name_of(program: Any) -> str:
    if isinstance(program, list):
        return Path(program[0]).name
    function = getattr(program, "func", program)
    return str(getattr(function, "__name__", type(function).__name__)).strip("<>")


def pickled(roles: Mapping[str, Role], codec: str | Codec) -> bytes:
    """Return the programs and the codec for other processes.

    Functions of the modules that call `check` are copied, as those of a notebook are. To import a
    test or a script again would be slow, may be impossible, and would run its check once more.
    """
    names = {module_of(each) for each in (*(role.program for role in roles.values()), codec)}
    names &= {frame.f_globals.get("__name__") for frame, _ in traceback.walk_stack(None)}
    programs = {name: each.program for name, each in roles.items()}
    try:
        return pickle_by_value((programs, codec), names)
    except ImportError:
        raise
    except Exception as error:
        raise TypeError(
            f"cannot send {', '.join(roles)} to worker processes: {error}. Use the client that the "
            "function gets, and open files, locks and connections inside of it"
        ) from error


def module_of(function: Any) -> str | None:
    """Return the name of the module that defines a function, also within a `partial`."""
    return getattr(getattr(function, "func", function), "__module__", None)


def pickle_by_value(
    content: Any, names: set[str | None], share: Callable[[Any], Any] | None = None
) -> bytes:
    """Pickle with copies of the functions of the named modules. `share` is `persistent_id`."""
    try:
        import cloudpickle
    except ImportError as error:
        raise ImportError(f"lab.check: {error}; run `pip install cloudpickle`") from error
    names = names - set(cloudpickle.list_registry_pickle_by_value())
    modules = [module for name, module in list(sys.modules.items()) if name in names]

    class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
        def persistent_id(self, value: Any) -> Any:
            return None if share is None else share(value)

        def reducer_override(self, value: Any) -> Any:
            if isinstance(value, CodeType):  # cloudpickle may leave out the name of its file
                return marshal.loads, (marshal.dumps(value),)
            return super().reducer_override(value)

    file = io.BytesIO()
    for module in modules:
        cloudpickle.register_pickle_by_value(module)
    try:
        Pickler(file).dump(content)
        return file.getvalue()
    finally:
        for module in modules:
            cloudpickle.unregister_pickle_by_value(module)
