"""The state of one life: the application's cluster, account, partner and oracle."""

import itertools
import logging
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import command
import exceptions
from clock import Clock
from oracle import Oracle, Order, Violation, require
from partner import Line, Partner
from release import Release

from cluster import OPERATOR, Cluster, Reply, addresses

ACCOUNT = "shop"
USER = {"email": "ann@example.com", "password": "a long password"}
# The carriers whose callers retry them.
CALLERS = ["function", "visitor", "endpoint", "package", "served"]


@dataclass
class Backup:
    # The flags with which `commons restore` finds it.
    flags: list[Any]
    oracle: Oracle
    # The secrets that recorded migrations then.
    migrations: set[str]
    # A session that was open then, and has ended since.
    session: str


@dataclass
class Erased:
    """The ids of an erased customer's jobs, and the paths of the links that their files had."""

    jobs: list[str]
    links: list[str]


@dataclass
class Account:
    cluster: Cluster
    token: str

    def send(self, endpoint: str, request: Any, request_id: str = "") -> Reply:
        return self.cluster.send(endpoint, request, self.token, request_id)

    def call(self, endpoint: str, /, **request: Any) -> Any:
        return self.cluster.call(endpoint, self.token, **request)

    def items(self, endpoint: str, field: str, /, **request: Any) -> list[Any]:
        """Returns the items of all pages."""
        found = []
        while request.get("cursor") != "":
            page = self.call(endpoint, **request)
            found += page[field]
            request["cursor"] = page.get("cursor", "")
        return found

    def records(self, table: str, service: str = "db") -> dict[str, Any]:
        return {it["id"]: it for it in self.items(f"{service}.Read", "records", table=table, limit=1000)}


class Shop:
    account: Account

    def __init__(self, binary: Path, library: Path, folder: Path, nodes: int, groups: str, cleanup: ExitStack) -> None:
        self.binary = binary
        self.folder = folder
        self.nodes = nodes
        self.groups = groups
        self.cleanup = cleanup
        self.clock = Clock(library, folder / "jumps")
        self.oracle = Oracle()
        self.numbers = itertools.count(1)
        self.addresses = addresses()
        self.partner = cleanup.enter_context(Partner(next(self.addresses), self.is_refused))
        cleanup.callback(self.partner.shutdown)
        self.clusters: list[Cluster] = []
        self.backup: Backup | None = None
        # Every release that has been pushed, with its git commit. A restore does not change them.
        self.commits: list[tuple[Release, str]] = []
        self.access_token = ""
        self.has_traffic = False
        # The name of the operator's model for embeddings. A restore does not change it.
        self.model = "model"
        self.reproduced: set[exceptions.Row] = set()

        # No restore changes these facts about the jobs: the numbers that were given, the content of each file, the
        # times of the uploads that no record has taken, and the erased customers.
        self.job_numbers: set[str] = set()
        self.files: dict[str, str] = {}
        self.uploads: dict[str, float] = {}
        self.erased: dict[str, Erased] = {}

        # These describe the step in progress.
        self.step = ""
        self.interference = command.Interference()
        self.intended: Release | None = None
        # The reasons with which the account may refuse calls.
        self.refusals: set[str] = set()

    @property
    def cluster(self) -> Cluster:
        return self.account.cluster

    def start_cluster(self) -> Cluster:
        folder = self.folder / f"cluster-{len(self.clusters)}"
        cluster = Cluster(self.binary, folder, self.clock, self.nodes, self.groups, self.addresses)
        self.clusters.append(cluster)
        self.cleanup.callback(cluster.stop)
        cluster.start()
        return cluster

    def new_account(self) -> Account:
        """Starts a new cluster with an empty account."""
        cluster = self.start_cluster()
        mail = {"api": self.partner.url, "key": "test", "email_from": "shop@example.com", "per_hour": "10000"}
        for key, value in mail.items():
            cluster.call("_.SetSetting", key=f"email.{key}", value=value)
        cluster.call("_.SetSetting", key="ai.embedding_api", value=self.partner.url)
        cluster.call("_.SetSetting", key="ai.embedding_model", value=self.model)
        cluster.call("account.Create", account=ACCOUNT)
        token = cluster.call("account.CreateToken", account=ACCOUNT, scopes=["*", "account", "package"])
        return Account(cluster, token["secret"])

    def run(self, *args: Any, token: str = OPERATOR) -> str:
        """Runs a command that must succeed, without interference."""
        result = command.run(self.cluster, [*args, "--token", token], command.Interference(), lambda: None)
        require(result.code == 0, f"commons {args[0]} failed", result.output)
        return result.output

    def send_as_user(self, endpoint: str, request: Any, request_id: str = "") -> Reply:
        """Sends a request as a page does, which signs in again only when its token is refused."""
        reply = self.cluster.send(endpoint, request, self.access_token, request_id)
        if reply.code != 401:
            return reply
        signed_in = self.account.send("user.SignIn", USER)
        if signed_in.code != 200:
            return signed_in
        self.access_token = signed_in.body["access_token"]
        return self.cluster.send(endpoint, request, self.access_token, request_id)

    def serving(self) -> list[Release]:
        """Returns the releases whose rules and code may be in force."""
        return [self.oracle.live, self.intended or self.oracle.live]

    def operations(self) -> set[str]:
        """Returns the name of the step in progress, and those of the changes of fields that its push makes.

        After a rollback, any push makes the changes again that were undone.
        """
        if self.intended is None:
            return {self.step}
        old, new = self.oracle.live.form, self.intended.form
        changes = {
            "rename": new.title > old.title,
            "fill": new.weight > old.weight,
            "convert": (new.price or 0) > (old.price or 0),
        }
        return {self.step, *(name for name, is_made in changes.items() if is_made)}

    def is_refused(self, line: Line) -> bool:
        """Returns whether the partner keeps this carrier of this order waiting."""
        order = self.oracle.orders.get(line["n"])
        if order is None or (order.are_callers_approved and line["carrier"] in CALLERS):
            return False
        return self.clock.now() < order.due

    def report(self, order: Order, carrier: str, symptom: str, detail: object) -> None:
        """Fails the life, unless the table of exceptions has this symptom for an operation that the order has met."""
        # Both kinds of trigger get the same events through the same groups, so they share their exceptions.
        listed = "trigger" if carrier == "declared" else carrier
        rows = [row for row in exceptions.ROWS if (row.carrier, row.symptom) == (listed, symptom)]
        rows = [row for row in rows if order.met.issuperset(row.operation.split())]
        if not rows:
            raise Violation(f"{carrier}, {symptom}", f"order {order.n}: {detail}")
        if not self.reproduced.issuperset(rows):
            logging.debug("an accepted exception: %s, %s: order %s: %s", carrier, symptom, order.n, detail)
        self.reproduced.update(rows)
