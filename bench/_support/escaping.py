"""Escape users' text, such as names and error messages, so that each format shows it literally.

There is one function for each format. For shell commands see `shell_commands.format_argument`.
Documents get passed on, so their text also loses its absolute paths.
"""

import html
import re
import unicodedata
import warnings

from bench._support.latex_characters import COMMANDS, UNSUPPORTED
from bench._support.shared_paths import share_text
from bench._support.text_files import escape_controls
from bench.errors import ElectionBenchWarning

# What spreadsheets take for a formula (OWASP, "CSV Injection"), also behind apostrophes
FORMULA = re.compile(r"'*\s*[=+\-@]")
# What a spreadsheet takes for a whole number where the point separates thousands
THREE_DECIMALS = re.compile(r"-?\d{1,3}\.\d{3}")

LATEX = {letter: f"\\{letter}" for letter in "&%$#_{}"}
LATEX |= {"~": r"\textasciitilde{}", "^": r"\textasciicircum{}", "\\": r"\textbackslash{}"}
LATEX |= {"<": r"\textless{}", ">": r"\textgreater{}", "|": r"\textbar{}"}
LATEX |= {"`": r"\textasciigrave{}", '"': r"\texttt{\char34}"}
LATEX |= {"–": "--", "—": "---"} | COMMANDS
LATEX_TABLE = {ord(letter): command for letter, command in LATEX.items()}
# Inside a ligature, and before what the `\\` of the previous row would take for its argument
LATEX_BREAK = re.compile(r"(?<=[-–—',])(?=[-–—',])|^(?=[\[*])")

MARKDOWN_SYNTAX = re.compile(
    r"""[\\`*|~$]
    | <(?=[\w/!?]|\S*@) | &(?=[\#\w]) | \](?=[(:])  # tags, entities and links
    | (?<![^\W_])_ | _(?![^\W_])                    # an underscore inside a word is literal
    | ^> | ^\#(?=\#*\ ) | ^[-+](?=\ )               # quotations, headings and lists
    """,
    re.VERBOSE,
)


def escape_csv(text: str) -> str:
    """Put an apostrophe before a cell that a spreadsheet would evaluate."""
    return f"'{text}" if FORMULA.match(text) else text


def pad_decimals(number: str) -> str:
    """Add a zero to a number such as 0.035, which a German spreadsheet would read as 35."""
    return f"{number}0" if THREE_DECIMALS.fullmatch(number) else number


def unescape_csv(cell: str) -> str:
    """Return the text that `escape_csv` turned into this cell."""
    return cell.removeprefix("'") if FORMULA.match(cell) else cell


def escape_xml(text: str) -> str:
    """Escape text for an element or an attribute of SVG."""
    return html.escape(escape_controls(share_text(text)))


def escape_latex(text: str) -> str:
    """Escape text so that LaTeX prints it literally, on one line.

    A character that needs a package stays as it is, with a warning.
    """
    # An accent that follows its letter, as in the file names of macOS, joins it
    composed = unicodedata.normalize("NFC", _one_line(text))
    escaped = "{}".join(part.translate(LATEX_TABLE) for part in LATEX_BREAK.split(composed))
    if unsupported := " ".join(sorted(set(UNSUPPORTED.findall(escaped)))):
        hint = "load a package or a font that has them, or use other characters"
        what = f"pdflatex needs more than plain LaTeX for: {unsupported}"
        warnings.warn(f"{what}; {hint}", ElectionBenchWarning, 1)
    return escaped


def format_latex_comment(text: str) -> str:
    """Format text as a LaTeX comment, which a line break would end."""
    return f"% {_one_line(text)}"


def escape_markdown(text: str) -> str:
    """Escape text so that Markdown shows it literally, on one line."""
    escaped = MARKDOWN_SYNTAX.sub(r"\\\g<0>", _one_line(text))
    return re.sub(r"^(\d+)(?=[.)] )", r"\1\\", escaped)  # a numbered list


def quote_markdown(text: str) -> str:
    """Format text as a Markdown code span, even if it contains backticks."""
    text = escape_controls(share_text(text)).replace("\n", r"\n")
    longest = max(map(len, re.findall("`+", text)), default=0)
    fence = "`" * (longest + 1)
    if longest:
        return f"{fence} {text} {fence}"
    return f"{fence}{text}{fence}"


def _one_line(text: str) -> str:
    return escape_controls(" ".join(share_text(text).split()))
