"""A step in which users sign up, and each must be announced once whatever happens to the account meanwhile."""

import accounts
import days
from departures import sign_up
from oracle import require
from shop import Shop

TOPIC = "arrivals"


def announce_users(shop: Shop, _: str) -> None:
    users: list[str] = []

    def arrive(user: str) -> None:
        require(sign_up(shop, user).code == 200, "a sign-up failed", user)
        users.append(user)

    shop.account.call("user.SetSignInOptions", options={"topic": TOPIC})
    arrive("before-suspension")
    accounts.suspend(shop, "12h")
    arrive("before-restore")
    accounts.back_up(shop)
    accounts.restore_account(shop, "")
    arrive("before-move")
    accounts.move(shop, "")
    arrive("after-move")
    days.pass_time(shop, days.BACK_OFF)
    announced = [event["message"]["id"] for event in shop.account.call("event.Read", topic=TOPIC)["events"]]
    require(sorted(announced) == sorted(users), "new users are not announced exactly once", announced)
