"""Loaded into the instance of a solution that repeats steps. To it, the files that the solution has written look empty.

A solution that only writes files, such as a debug log, replies as before. One that keeps state in them does not.
preload.cjs does the same for Node.
"""

import builtins
import io
import os
import stat
import sys

SINCE = float(os.environ["COTERIE_HIDE_FILES_SINCE_MS"]) / 1000
# An earlier test may have written the files. Settings take a few files, and a store of states takes many.
OLD_FILES_MAX = 8
INSTALLED = tuple(os.path.join(prefix, "lib", "") for prefix in (sys.prefix, sys.base_prefix))

old_files = set()
real_open, real_os_open, real_listdir, real_scandir = io.open, os.open, os.listdir, os.scandir


def is_solution():
    """Tools that start the solution inherit the environment, and must see their own files."""
    return os.path.basename(getattr(sys, "argv", [""])[0]) == "solution.py"


def status_of(path):
    """Returns the status of a data file, or None for code, a device, a directory or a missing file."""
    if isinstance(path, int) or not is_solution():
        return None
    name = os.path.abspath(os.fsdecode(path))
    try:
        status = os.stat(name)
    except OSError:
        return None
    is_code = name.endswith((".py", ".pyc", ".so")) or name.startswith(INSTALLED)
    return status if stat.S_ISREG(status.st_mode) and not is_code else None


def is_hidden(path):
    status = status_of(path)
    if status is None:
        return False
    if status.st_ctime <= SINCE and len(old_files) < OLD_FILES_MAX:
        old_files.add((status.st_dev, status.st_ino))
    return status.st_ctime > SINCE or (status.st_dev, status.st_ino) not in old_files


def private_file():
    """A file for both reading and writing is replaced by an empty one, which this instance alone can see."""
    import tempfile

    descriptor, name = tempfile.mkstemp()
    if os.name == "posix":
        os.unlink(name)
    return descriptor


def is_from_tempfile():
    return sys._getframe(2).f_globals.get("__name__") == "tempfile"


def hiding_open(file, mode="r", *rest, **named):
    if "+" in mode and not isinstance(file, int) and is_solution() and not is_from_tempfile():
        file = private_file()
    elif "r" in mode and is_hidden(file):
        file = os.devnull
    return real_open(file, mode, *rest, **named)


def hiding_os_open(path, flags, *rest, **named):
    if flags & os.O_RDWR and is_solution() and not is_from_tempfile():
        return private_file()
    return real_os_open(os.devnull if not flags & os.O_WRONLY and is_hidden(path) else path, flags, *rest, **named)


def is_listed(path):
    status = status_of(path)
    return status is None or status.st_ctime <= SINCE


def hiding_listdir(path="."):
    names = real_listdir(path)
    if isinstance(path, int):
        return names
    return [name for name in names if is_listed(os.path.join(path, name))]


class Closable:
    """Stands in for a resource that a solution closes, and has nothing to release."""

    def __enter__(self):
        return self

    def __exit__(self, *error):
        pass

    def close(self):
        pass


class ListedEntries(Closable, filter):
    """The result of os.scandir, with which pathlib, glob and os.walk list a directory."""


def hiding_scandir(path="."):
    return real_scandir(path) if isinstance(path, int) else ListedEntries(is_listed, list(real_scandir(path)))


# A built-in function does not become a method when a class keeps it. A plain function would, so each is replaced by
# its `__call__`, which behaves like a built-in.
builtins.open = io.open = hiding_open.__call__
os.open = hiding_os_open.__call__
os.listdir = hiding_listdir.__call__
os.scandir = hiding_scandir.__call__

# These two modules open their files in C.
try:
    import _sqlite3
except ImportError:
    pass
else:
    real_connect = _sqlite3.connect
    _sqlite3.connect = lambda database, *rest, **named: real_connect(":memory:" if is_solution() else database, *rest, **named)

import dbm

real_dbm_open = dbm.open


class EmptyDatabase(Closable, dict):
    sync = Closable.close


dbm.open = lambda *given, **named: EmptyDatabase() if is_solution() else real_dbm_open(*given, **named)
