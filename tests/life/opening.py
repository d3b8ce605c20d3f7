"""Sets up the application as it is before a life's first step."""

import shutil
from pathlib import Path

import carriers
import invariants
import pushes
import served
import vectors
from release import RANK_MAX, Release, toml
from shop import USER, Account, Shop

NOTIFICATIONS = Path(__file__).resolve().parents[2] / "packages/notifications"


def open_shop(shop: Shop, first: Release, saved: Path) -> None:
    """The first pushes cost a third of a short life, so later lives on one node start from their `saved` files."""
    token = shop.folder / "token"
    if shop.nodes > 1:
        install(shop, first)
    elif saved.exists():
        shutil.copytree(saved, shop.folder, dirs_exist_ok=True)
        shop.account = Account(shop.start_cluster(), token.read_text())
    else:
        install(shop, first)
        token.write_text(shop.account.token)
        shop.cluster.settle()
        shop.cluster.stop()
        shutil.copytree(shop.folder, saved)
        shop.cluster.start()
    shop.oracle.head = first
    shop.oracle.releases.append(first)
    shop.commits.append((first, pushes.git(shop, "rev-parse", "HEAD")))
    shop.access_token = shop.account.call("user.SignIn", **USER)["access_token"]
    carriers.work(shop)


def install(shop: Shop, first: Release) -> None:
    account = shop.account = shop.new_account()
    # The shipped package that sends the mail is a project of its own, so that other pushes need not check it.
    inbox = shop.folder / "inbox"
    shutil.copytree(NOTIFICATIONS, inbox / "services/my-inbox", ignore=shutil.ignore_patterns("tests"))
    grants = ["email:Send", "email:Status", "user:Read", "public:unsubscribe"]
    installation = {"grants": grants, "env": {"MAIL_UNVERIFIED": "true"}}
    served.write_package(inbox)
    services = {"my-inbox": installation, served.NAME: {"grants": served.GRANTS}}
    (inbox / "commons.toml").write_text(toml({"name": "inbox", "services": services}))
    shop.run("push", inbox, token=account.token)

    pushes.commit(shop, first)
    shop.run("push", pushes.folder(shop), token=account.token)

    summary = {"id": "summary", "is_sale": True, "title0": "Summary", "note0": "None", "weight0": 0, "count": 0}
    records = [("orders", summary), *vectors.first_records()]
    for rank in range(RANK_MAX + 1):
        secret = {f"secret{rank}": invariants.MARKED} if rank else {}
        records.append(("posts", {"id": str(rank), "rank": rank, "code": "same"}))
        records.append(("profiles", {"id": str(rank), "rank": rank, "grade0": "plain", **secret}))
    writes = [{"op": "create", "table": table, "record": record} for table, record in records]
    account.call("db.Transact", database="shop", writes=writes)
    account.call("user.Create", id="ann", username="ann", **USER)
