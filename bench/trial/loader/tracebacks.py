"""Describe an exception in user code, with the user's line that raised it.

Node processes import this module, so functions import their dependencies lazily.
"""

import os

from algorithms import model
from bench._support.exec_errors import explain_format
from bench.errors import HandlerTimeoutError
from bench.trial.loader.user_code import is_users_file


def explain_class_file(path: str) -> str:
    """Explain that a path without `.py` cannot hold a class."""
    unfit = explain_format(path)
    if unfit or not os.path.isfile(path):
        return unfit
    stem, _ = os.path.splitext(path)
    return f"{path} does not end in .py; if it is a file of Python, rename it to {stem}.py"


def find_user_line(error: BaseException) -> str:
    """Return the user's line that led to an exception, such as `elect.py, line 29`.

    Return an empty string if there is none.
    """
    from traceback import walk_tb

    if isinstance(error, SyntaxError):
        file = error.filename
        if file and is_users_file(file):
            return f"{os.path.basename(file)}, line {error.lineno}"
    place = ""
    for frame, line in walk_tb(error.__traceback__):
        file = os.path.abspath(frame.f_code.co_filename)
        # A name such as `<string>` is not a file
        if "<" not in file and is_users_file(file):
            place = f"{os.path.basename(file)}, line {line}"
    return place


def describe_exception(error: BaseException) -> str:
    """Describe an exception in one line, with the import for a missing name."""
    if isinstance(error, SyntaxError):
        return error.msg
    what = " ".join(str(error).split())
    if isinstance(error, NameError) and error.name in model.__all__:
        return f"{what}; write: from election_bench import {error.name}"
    return what


def name_error(error: BaseException) -> str:
    """Describe an exception, prefixed with the name of its class."""
    name = type(error).__name__
    what = describe_exception(error)
    return f"{name}: {what}" if what else name


def explain_loading(error: BaseException) -> str:
    """Describe an exception that was raised while a file was loaded."""
    match error:
        case SystemExit():
            return "it exits on import; put that under: if __name__ == '__main__'"
        case HandlerTimeoutError():
            return "it does not end; put the computation under: if __name__ == '__main__'"
        case ModuleNotFoundError():
            hint = "install it beside election-bench, or put it beside this file"
            return f"{describe_exception(error)}; {hint}"
        case NameError() | ImportError() | SyntaxError() | TypeError() | ValueError() | OSError():
            return describe_exception(error)
    return name_error(error)
