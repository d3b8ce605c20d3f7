"""What the application has been promised. The oracle knows the orders, and does not model pushes."""

from dataclasses import dataclass, field
from typing import Any

from release import Release


class Violation(Exception):
    """A broken invariant. `kind` stays the same when the steps that do not matter are left out of the life."""

    def __init__(self, kind: str, detail: object) -> None:
        super().__init__(f"{kind}: {detail}")
        self.kind = kind


def require(holds: object, kind: str, detail: object) -> None:
    if not holds:
        raise Violation(kind, detail)


@dataclass
class Order:
    n: int
    placed: float
    # Its timers run, and the partner refuses it, for this many seconds.
    wait: int
    # A sale is an order without carriers, whose title an open page then edits.
    is_sale: bool
    # The names of the requests that have succeeded.
    acknowledged: set[str] = field(default_factory=set)
    # Request ids last a day, so the partner approves callers' requests before that, and they then stop retrying.
    are_callers_approved: bool = False
    # It is a part of the request ids, and rises when a lost record is written again by hand.
    generation: int = 0
    # The operations and incidents that have happened since it was placed.
    met: set[str] = field(default_factory=set)

    @property
    def due(self) -> float:
        return self.placed + self.wait

    def has_promised(self, request: str) -> bool:
        """Returns whether the carriers that a request starts owe it their lines."""
        return request in self.acknowledged and not (self.is_sale and request == "place")

    def values(self) -> dict[str, Any]:
        """Returns what each of its lines must say."""
        return {"title": f"Order {self.n}", "weight": self.n, "price": self.n}

    def shape(self) -> list[float]:
        """Returns the vector of its picture."""
        return [self.n, 1, -2]

    def record(self, release: Release) -> dict[str, Any]:
        """Returns the record that it must have under a release."""
        n, form = self.n, release.form
        title = f"Edited {n}" if "edit" in self.acknowledged else f"Order {n}"
        return {
            "id": str(n),
            "is_sale": self.is_sale,
            f"note{release.drops}": f"Note {n}",
            **{f"title{number}": title for number in range(release.oldest_title, form.title + 1)},
            **{name: n * unit for name, unit in release.weight_units().items()},
            **({"price": n * 10**form.price} if form.price else {"price": str(n), "city": f"City {n}"}),
            **release.constant_fields(),
        }


@dataclass
class Job:
    customer: str
    number: str
    # The ids of its files.
    files: list[str]
    # When it was deleted, or 0.
    deleted: float = 0


@dataclass
class Oracle:
    """The state that a restore of the account resets to its saved copy."""

    orders: dict[int, Order] = field(default_factory=dict)
    # The releases that have been pushed and not rolled back.
    releases: list[Release] = field(default_factory=list)
    # The release that the developer goes on from. A rollback does not change it.
    head: Release = Release()
    # The jobs of the third project that have not been erased, by id, and how often their file field was renamed.
    jobs: dict[str, Job] = field(default_factory=dict)
    file_renames: int = 0

    @property
    def live(self) -> Release:
        return self.releases[-1]

    def has_subscriptions(self) -> bool:
        return any("subscribe" in order.acknowledged for order in self.orders.values())

    def forget_customer(self, customer: str) -> list[str]:
        """Removes the jobs of an erased customer, and returns their ids."""
        erased = [key for key, job in self.jobs.items() if job.customer == customer]
        self.jobs = {key: job for key, job in self.jobs.items() if key not in erased}
        return erased

    def placed(self) -> list[Order]:
        return [order for order in self.orders.values() if "place" in order.acknowledged]
