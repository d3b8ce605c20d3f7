"""The families of lives. A life is a text with one word for each step."""

import itertools
import random
from collections.abc import Callable

import exceptions
from steps import OPERATIONS, PUSHES

THREE_NODES = "three-nodes"
# These are just beyond the times in docs/retention.md on which a carrier depends.
WAITS = ["16m", "25h", "170h", "15d", "31d"]
FIELD_CHANGES = ["rename", "fill", "convert"]


def pair(first: str, second: str) -> str:
    """One order's work ends between the operations, one's waits through both, and one's begins between them."""
    lacks_release = first == "rollback" or (second == "rollback" and first not in PUSHES)
    start = "upgrade-package " if lacks_release else ""
    return f"{start}order:10h order backup {first} wait:2d order {second}"


def pairs() -> list[str]:
    return [pair(first, second) for first, second in itertools.product(OPERATIONS, repeat=2)]


def stops() -> list[str]:
    """A suspension is a single write, so it has no stops."""
    return [
        *[f"order {push}@each" for push in PUSHES],
        "order rename:first-push rollback:required@each",
        "order backup order restore-account@each",
        "order backup order restore-database@each",
        "order move@each",
    ]


def undoing() -> list[str]:
    """Each push is completed while no work waits, and is then undone, or else it fails at first."""
    undone = ["rollback", "old-checkout", "restore-database"]
    return [
        *[f"backup {push} order {undo} order:0s" for push in PUSHES for undo in undone],
        *[f"replace-consumer order rollback:required wait:{wait} push-newest" for wait in ["4d", "12d"]],
        *[f"{push} order rollback rollback rollback" for push in ["rename", "fill"]],
        "fill:first-push rollback order:10h drop",
        *[f"order:0s backup {push} drop restore-database" for push in FIELD_CHANGES],
        "order:0s backup convert backfill restore-database",
        "order:0s backup convert restore-database:twice",
        *[f"{start}{push}:unhealthy" for push in PUSHES for start in ["", "order "]],
        *[f"order {push}:at-once" for push in FIELD_CHANGES],
        *[f"wait:8d {push}:at-once order rollback" for push in FIELD_CHANGES],
        *[
            f"{push} order rollback:required@each"
            for push in ["fill:first-push", "change-rule", "replace-consumer", "upgrade-package"]
        ],
    ]


def waits() -> list[str]:
    """Work waits for longer than something that it depends on is kept."""
    return [
        *[f"order:0s wait:{wait} order" for wait in WAITS],
        *[f"order:{wait} order:{wait} outage" for wait in ["25h", "170h", "29d"]],
        *[f"order order suspend:{wait}" for wait in ["170h", "15d"]],
        *[f"order outage {operation}" for operation in OPERATIONS if operation != "rollback"],
        *[f"order backup wait:170h {restore}" for restore in ["restore-account", "restore-database"]],
        "order quota",
        "order crash",
        "archive",
        "refused-debit",
        "served-step",
        "closed-table",
        "new-users",
        "deleted-users",
    ]


def code() -> list[str]:
    """Runs are upgraded, and the work of subscriptions waits through a night, an operation or more than a month."""
    return [
        "order upgrade-runs order rollback:required",
        "order backup upgrade-runs restore-account upgrade-runs move",
        "order upgrade-runs convert",
        "subscribe night",
        "subscribe backup night restore-account",
        "subscribe move night",
        "subscribe crash suspend",
        "subscribe:45d",
    ]


def vectors() -> list[str]:
    """Texts wait for their vectors through operations, the model changes, or a leader dies while the model works."""
    return [
        "model:down rename drop move model:up",
        "model:down rename:first-push backup model:up drop restore-database",
        "model:down rename:first-push rollback:required backup model:up restore-account",
        "order:0s backup model:new restore-account model:new move",
        "lost-embedding",
        f"{THREE_NODES} lost-embedding rename lost-embedding",
    ]


def jobs() -> list[str]:
    """Files, numbers and erasures meet kills, restores, moves, renames and the undoing of deletions."""
    changed = "jobs jobs backup erase jobs"
    return [
        "jobs:crash undelete:crash jobs wait:3d erase:crash wait:3d jobs",
        "jobs rename-files@each undelete jobs rename-files:undone undelete erase",
        "jobs rename-files@3 undelete move@each erase jobs move jobs",
        f"{changed} rename-files restore-jobs@each undelete jobs restore-jobs jobs",
        f"{changed} restore-jobs:copy@4 restore-jobs@2,7 jobs restore-jobs@9,21",
        f"{changed} restore-account@each undelete jobs restore-account jobs",
        f"{changed} wait:3d restore-account jobs wait:3d restore-jobs",
        "jobs jobs busy-export suspend:6d jobs",
        "jobs backup regroup erase jobs restore-jobs",
        f"{THREE_NODES} jobs:crash jobs backup erase:crash crash:1 restore-jobs@5 undelete "
        "crash:2 restore-account move",
    ]


def regroupings() -> list[str]:
    """All kinds of work wait through a regrouping, and operations use what was stored before it."""
    return [
        "order:10h order subscribe regroup wait:2d order regroup night",
        *[f"order backup regroup order {operation}" for operation in OPERATIONS if operation != "rollback"],
        "order rename:first-push regroup rollback:required",
        "order outage regroup",
        "model:down rename regroup model:up",
        f"{THREE_NODES} order regroup crash:1 order",
    ]


def year() -> list[str]:
    """Releases are killed again and again under steady writes to a large table, and then arrive all in one push."""
    kills = "@2,6,12,20,30,42"
    return [
        f"{THREE_NODES} records:2500 backup traffic rename:first-push{kills} drop{kills} fill:first-push{kills} "
        f"convert{kills} unique-index{kills} change-rule:unhealthy rename:first-push rollback:required push-newest "
        "restore-account push-newest"
    ]


def random_life(seed: int) -> str:
    """Every fourth seed has three nodes, of which one is down during some operations."""
    chance = random.Random(seed)
    has_three_nodes = seed % 4 == 0
    steps = [THREE_NODES] if has_three_nodes else []

    def add(step: str) -> None:
        steps.append(step)
        # The events of a topic whose consumer has been taken away last only a week, so the developer brings it back.
        if step.startswith(("rollback", "old-checkout")) and any("replace-consumer" in it for it in steps):
            steps.append("push-newest")

    for _ in range(4):
        steps += chance.sample(["order", "order:10h", "order:9d", "backup"], 2)
        if has_three_nodes and chance.random() < 0.7:
            steps.append(f"crash:{chance.randrange(3)}")
        operation = chance.choice(list(OPERATIONS))
        variants = ["", "", f"@{chance.randint(1, 20)}"]
        variants += [":unhealthy"] if operation in PUSHES else []
        variants += [":at-once"] if operation in FIELD_CHANGES else []
        add(operation + chance.choice(variants))
        add(chance.choice([*[f"wait:{wait}" for wait in WAITS], "outage", "quota", "old-checkout", "crash"]))
    return " ".join(steps)


def sample(seed: int) -> list[str]:
    """Six pairs that have each operation once, one upgrade of runs, and one killed operation."""
    chance = random.Random(seed)
    operations = chance.sample(list(OPERATIONS), len(OPERATIONS))
    lives = list(map(pair, operations[::2], operations[1::2]))
    killed = chance.choice(stops()).replace("@each", f"@{chance.randint(3, 8)}")
    lives[0] += " subscribe night"
    lives[3] += " upgrade-runs"
    return [*lives, killed]


# Each takes the seed. For `kills`, the runner replaces `@each` with the number of each write in turn.
FAMILIES: dict[str, Callable[[int], list[str]]] = {
    "sample": sample,
    "pairs": lambda _: pairs(),
    "stops": lambda _: stops(),
    "kills": lambda _: stops(),
    "undoing": lambda _: undoing(),
    "code": lambda _: code(),
    "waits": lambda _: waits(),
    "vectors": lambda _: vectors(),
    "jobs": lambda _: jobs(),
    "regroupings": lambda _: regroupings(),
    "year": lambda _: year(),
    "exceptions": lambda _: sorted({row.life for row in exceptions.ROWS}),
    "random": lambda seed: [random_life(seed + number) for number in range(16)],
}
