"""Adapt a theorem to other defaults of its parameters, as a subclass or a program may choose."""

from collections.abc import Mapping
from typing import Any

from msgspec.structs import replace

from algorithms.model import Arrangement, Claims, Node, Parameter


def inherit_claims(node_class: type[Node], claims: Claims) -> Claims:
    """Return the claims of a class or of one of its named variants, for the class's defaults."""
    bases = (base for base in reversed(node_class.__mro__) if issubclass(base, Node))
    author = next(base for base in bases if _declares(base, claims))
    return adapt_claims(claims, author, node_class.parameters)


def adapt_claims(claims: Claims, author: type[Node], parameters: Mapping[str, Parameter]) -> Claims:
    """Return the claims of the class `author` for the defaults of other `parameters`.

    The bounds hold only for the author's defaults, so they give way to those of the corollary.
    The exact counts also hold for the `variants` of a parameter.
    """
    # The value of such a parameter is that of the named variant with these claims
    selectors = {it.parameter for it in author.named_variants if it.claims is claims}
    defaults = dict[str, Any]()
    for name, declared in author.parameters.items():
        text = parameters.get(name, declared).default
        if text == declared.default or name in selectors:
            continue
        try:
            defaults[name] = declared.parse(text)
        except ValueError:  # the parameter was declared anew, with other values
            return Claims()
    changed = _select_changed(author, defaults)
    if not changed:
        return claims

    corollary = claims.corollary(changed) or Claims()
    if not _has_counts(author, changed):
        return replace(corollary, best_case=claims.best_case, worst_case=claims.worst_case)

    def is_exact(arrangement: Arrangement) -> bool:
        """Leave out the elections in which a further parameter makes the counts unknown."""
        values = _select_changed(author, arrangement.parameters)
        is_known = len(values) < 2 or values == changed or claims.corollary(values) is not None
        return is_known and claims.exact(arrangement)

    return replace(claims, all=corollary.all, one=corollary.one, exact=is_exact)


def _declares(node_class: type[Node], claims: Claims) -> bool:
    of_variant = any(variant.claims is claims for variant in node_class.named_variants)
    return of_variant or getattr(node_class, "claims", None) is claims


def _select_changed(author: type[Node], values: Mapping[str, Any]) -> dict[str, Any]:
    """Return those parsed values that differ from the author's defaults."""
    changed = dict[str, Any]()
    for name, declared in author.parameters.items():
        if name in values and values[name] != declared.parse(declared.default):
            changed[name] = values[name]
    return changed


def _has_counts(author: type[Node], changed: Mapping[str, Any]) -> bool:
    """Return whether each changed value is among the `variants` of its parameter."""
    for name, value in changed.items():
        declared = author.parameters[name]
        if value not in map(declared.parse, declared.variants):
            return False
    return True
