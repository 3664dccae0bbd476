"""Give the algorithms of a run unique labels, and match them between runs."""

from collections.abc import Iterable, Mapping
from pathlib import PurePath, PurePosixPath

from algorithms import ALGORITHMS
from algorithms.model import Model, Node
from algorithms.theorem import PulseInSeconds
from bench.trial.loader.added_files import get_added_stem
from bench.trial.loader.infer_class_name import split_name
from bench.trial.resolve import is_program, is_users_code, load_node_classes, select_variant

Parts = tuple[str, ...]  # the file of an algorithm, then its folders from the inside out

MAJORITY = "a majority"  # what an algorithm with a quorum needs
# The switches whose names tell the variants of an algorithm apart
NAMED_OPTIONS = {"raft": {"pre_vote": "PreVote", "check_quorum": "CheckQuorum"}}


def _path_of(name: str) -> Parts:
    """Split an algorithm's path into its parts."""
    *folders, file = PurePath(name).parts
    # A program is typed with a folder, even in its own
    if is_program(name):
        file = f"./{file}"
    return file, *reversed(folders)


def _common_suffix_length(one: Parts, other: Parts) -> int:
    """Count the trailing parts that two paths share."""
    shared = 0
    for ours, theirs in zip(one, other, strict=False):
        if ours != theirs:
            break
        shared += 1
    return shared


def unique_labels(names: Iterable[str]) -> dict[str, str]:
    """Return a unique label for each algorithm of a run.

    A label includes only as much of the directory as makes it unique. So the same file in two
    checkouts has the same label.
    """
    paths = {name: _path_of(name) for name in names}
    labels = {}
    for name, path in paths.items():
        others = [other for other in paths.values() if other != path]
        shared = max((_common_suffix_length(path, other) for other in others), default=0)
        file, *folders = path[: shared + 1]
        labels[name] = file
        if folders:
            labels[name] = str(PurePosixPath(*reversed(folders), file))
    return labels


def _load_users_classes(names: Iterable[str]) -> dict[str, type[Node]]:
    return load_node_classes(filter(is_users_code, names))


def declared_labels(names: Iterable[str]) -> dict[str, str]:
    """Return the `label` of each user's algorithm that declares one of its own.

    A label that was inherited, or copied with a built-in algorithm, names another algorithm.
    """
    built_in = [node_class.label for node_class in ALGORITHMS.values()]
    labels = {}
    for name, node_class in _load_users_classes(names).items():
        label = vars(node_class).get("label")
        if isinstance(label, str) and label and label not in built_in:
            labels[name] = label
    return labels


def declared_defaults(names: Iterable[str]) -> dict[str, dict[str, str]]:
    """Return the default of each parameter, for each user's algorithm that has parameters."""
    defaults = {}
    for name, node_class in _load_users_classes(names).items():
        if node_class.parameters:
            defaults[name] = {key: it.default for key, it in node_class.parameters.items()}
    return defaults


def own_label(name: str, parameters: Mapping[str, str]) -> str | None:
    """Return the label of a user's algorithm or of a built-in one's named variant, if any."""
    if name not in ALGORITHMS:
        return declared_labels([name]).get(name)
    variant = select_variant(ALGORITHMS[name], parameters)
    return variant.label if variant else None


def label_options(label: str, algorithm: str, parameters: Mapping[str, str]) -> str:
    """Add to a label the options that have a name, as in `Raft + PreVote` or `Plain Raft`.

    In a report, the bare name stands for the variant that was measured.
    """
    if algorithm not in NAMED_OPTIONS:
        return label
    names = [name for key, name in NAMED_OPTIONS[algorithm].items() if parameters.get(key) == "on"]
    return " + ".join([label, *names]) if names else f"Plain {label}"


def list_needs(model: Model) -> list[str]:
    """List what an algorithm assumes, in the few words of a table."""
    needs = []
    if model.topology.endswith("ring"):
        needs.append("a ring")
    if model.topology == "tree":
        needs.append("a tree")
    if model.max_id is not None:
        needs.append(f"ids up to {model.max_id}")
    if "neighbours" in model.knows:
        needs.append("all ids" if model.topology == "complete" else "neighbours' ids")
    elif "n" in model.knows:
        needs.append("the size n")
    further = {"diameter": "the diameter", "delays": "link delays"}
    needs += [words for what, words in further.items() if what in model.knows]
    if model.timing == "synchronous":
        needs.append("synchrony")
    if model.failures == "minority":
        needs.append(MAJORITY)
    if model.channels != "lossy":
        needs.append("no loss")
    return needs


def is_one_shot(model: Model) -> bool:
    """Return whether an algorithm handles no crash, so that the suite restarts it after one."""
    return model.failures == "none"


def declared_models(names: Iterable[str]) -> dict[str, Model]:
    """Return the model of each user's algorithm."""
    return {name: node_class.model for name, node_class in _load_users_classes(names).items()}


def declared_needs(names: Iterable[str]) -> dict[str, list[str]]:
    """Return what each user's algorithm declares that it needs."""
    return {name: list_needs(model) for name, model in declared_models(names).items()}


def list_one_shot(names: Iterable[str]) -> list[str]:
    """List the users' algorithms that handle no crash."""
    return [name for name, model in declared_models(names).items() if is_one_shot(model)]


def list_with_pulse(names: Iterable[str]) -> list[str]:
    """List the users' algorithms that have heartbeats of their own."""
    return [name for name, model in declared_models(names).items() if model.pulse]


def list_in_seconds(names: Iterable[str]) -> list[str]:
    """List the users' algorithms whose heartbeats and timeouts do not follow δ."""
    models = declared_models(names).items()
    return [name for name, model in models if isinstance(model.pulse, PulseInSeconds)]


def name_services(names: Iterable[str]) -> dict[str, str]:
    """Return a label for each real system that was given by its file.

    The label is the file's name, or its directory if the name says nothing: it is the same for
    several files, or just `service.toml`.
    """
    files = [name for name in names if name.endswith(".toml")]
    labels = {name: label.removesuffix(".toml") for name, label in unique_labels(files).items()}
    stems = [PurePosixPath(name).stem for name in files]
    if len(set(stems)) == 1 and (len(stems) > 1 or stems == ["service"]):
        for name in files:
            labels[name] = _name_folder(name, labels[name])
    return labels


def _name_folder(name: str, label: str) -> str:
    """Return the directory that a label names, or at least its last part.

    Return the file name if no directory was given.
    """
    folder = PurePosixPath(label).parent
    if folder.name:
        return str(folder)
    path = PurePosixPath(name)
    return path.parent.name or path.stem


def pair(names: Iterable[str], others: Iterable[str]) -> dict[str, str]:
    """Match each algorithm with one of another run, or with a label of a baseline.

    The longest common path suffix wins. A name is left out if no file there has its name, or if
    several match equally well.
    """
    ours = _whole_paths(names)
    theirs = _whole_paths(others)
    found = {}
    for name, path in ours.items():
        nearest = _find_nearest(path, theirs)
        if len(nearest) != 1:
            continue
        other = nearest[0]
        # It must be the nearest in both directions
        if _find_nearest(theirs[other], ours) == [name]:
            found[name] = other
    return found


def _whole_paths(names: Iterable[str]) -> dict[str, Parts]:
    """Return the paths by name, with a terminator so that equal ones match best."""
    return {name: (*_path_of(_spell_as_path(name)), "") for name in names}


def _spell_as_path(name: str) -> str:
    """Spell an algorithm of a file in `algorithms/` as it is named when given by its path."""
    stem = get_added_stem(name)
    return f"algorithms/{stem}.py:{split_name(name)[1]}" if stem else name


def _find_nearest(path: Parts, among: dict[str, Parts]) -> list[str]:
    """Return the names whose paths match this one best, among those with its file name."""
    likeness = {name: _common_suffix_length(path, other) for name, other in among.items()}
    most = max(likeness.values(), default=0)
    return [name for name, parts in likeness.items() if parts and parts == most]
