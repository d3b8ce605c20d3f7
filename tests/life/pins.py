"""What a developer does about the runs that stay on the version with which they began."""

import command
from oracle import require
from release import Release
from shop import Shop

WORKFLOWS = ["run", "once"]


def exist(shop: Shop) -> bool:
    return any(shop.account.call("workflow.Describe", name=name)["pinned"] for name in WORKFLOWS)


def left_behind(shop: Shop, name: str) -> list[str]:
    """Returns the ids of the runs that are pinned to another version than the one in use."""
    described = shop.account.call("workflow.Describe", name=name)
    others = [pin for pin in described["pinned"] if pin["version"] != described["workflow"]["version"]]
    return sorted(run for pin in others for run in pin["runs"])


def are_endangered(shop: Shop, old: Release, new: Release) -> bool:
    """Returns whether a push takes away something that an earlier version of the workflows really uses."""
    uses_price = any(release.workflows.price is not None for release, _ in shop.commits)
    return new.oldest_title > old.oldest_title or uses_price and new.form.price != old.form.price


def may_be_overridden(shop: Shop, old: Release, new: Release) -> bool:
    """Returns whether a push drops, fills or converts only fields that no version of the workflows uses."""
    changes_fields = (new.drops, new.form.price, new.form.weight) != (old.drops, old.form.price, old.form.weight)
    return changes_fields and not are_endangered(shop, old, new)


def are_only_objection(result: command.Result) -> bool:
    refusal = next((line for line in result.output.splitlines() if "To push anyway" in line), "")
    return result.code == 1 and all("are pinned to version" in reason for reason in refusal.split(". Also, "))


def upgrade(shop: Shop, name: str) -> command.Result:
    shop.cluster.settle()
    args = ["workflow", "upgrade", name, "--token", shop.account.token]
    result = command.run(shop.cluster, args, command.Interference(), lambda: None)
    shop.cluster.settle()
    return result


def upgrade_all(shop: Shop, name: str) -> None:
    result = upgrade(shop, name)
    require(result.code == 0 and not left_behind(shop, name), "a valid upgrade has left runs behind", result.output)


def upgrade_safely(shop: Shop) -> None:
    """No check sees the form of the record that `run` has read, so it moves only while its script has never changed."""
    has_changed = len({(release.workflows, release.step_renames) for release, _ in shop.commits}) > 1
    for name in ["once"] if has_changed else WORKFLOWS:
        if left_behind(shop, name):
            upgrade_all(shop, name)
