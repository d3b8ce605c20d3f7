"""The tables of the service `holidays`, from the rules of the Python package of that name: days.py OUT.

holidays.zst is zstd frames of JSON: the countries, then a calendar for each, so that a node decodes only those it is asked for.
services/holidays/src/service/calendar.rs says what the fields mean.
"""

import json
import sys
from collections import defaultdict
from datetime import date, timedelta
from pathlib import Path

import holidays
import pycountry
import zstandard

# The package's categories as our types. Any other is a day off for some people only: Optional.
TYPES = {"public": "Public", "bank": "Bank", "government": "Authorities", "workday": "Observance", "unofficial": "Observance"}
# Beyond its lunar tables the package leaves feasts out, mostly without a word. A test of the service looks for such ends.
FIRST_YEARS = {"IN": 2001}
LAST_YEARS = dict.fromkeys(["BT", "FJ", "GY", "IN", "MU", "SR"], 2035) | {"ID": 2050, "NP": 2032, "NZ": 2052}
COMPARED = "AR AU BR CA CH CL CN CO DE DK ES FR GB HU IT JP KR MX SA SG US ZA".split()


def number(day):
    return (day - date(1970, 1, 1)).days


def frame(value):
    return zstandard.compress(json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode() + b"\n", 19)


def regions_of(rules):
    """Cities and school zones have no ISO 3166-2 code to be asked for by."""
    return sorted(f"{rules.country}-{part}" for part in rules.subdivisions if len(part) <= 3)


def ask(rules, region, years, category="public", local=False):
    language = rules.default_language
    if language and not local and not language.startswith("en"):
        language = "en_US"
    # These three mark their estimates only when asked to.
    more = {"islamic_show_estimated": True} if rules.country in ("CI", "PS", "SA") else {}
    return type(rules)(years=years, subdiv=region[3:] or None, expand=False, language=language, categories=category, **more)


def named(english, local):
    """(day, English name, local name). Each language sorts the names of one day by its own alphabet, so places do not pair them."""
    alone = {(name, local.get(day)) for day, name in english.items()}
    for day in english:
        left, unpaired = local.get_list(day), []
        for name in english.get_list(day):
            if found := next((other for other in left if (name, other) in alone or english.tr(other) == name), None):
                left.remove(found)
                yield day, name, found
            else:
                unpaired.append(name)
        for name in unpaired:
            yield day, name, left[0] if len(left) == len(unpaired) == 1 else name


def week(public, years):
    """The weekend from each day on which it changes, and the days of weekends that are worked."""
    first, changes = date(years[0], 1, 1), []
    is_fixed = type(public)._get_weekend is holidays.HolidayBase._get_weekend
    for day in (first + timedelta(n) for n in range(1 if is_fixed else 366 * len(years))):
        weekend = sorted(public._get_weekend(day))
        if not changes or changes[-1][1] != weekend:
            changes.append((number(day), weekend))
    return {"weekends": changes, "worked": sorted(map(number, public.weekend_workdays))}


def calendar(rules, years):
    types, weeks = defaultdict(set), {}
    for region in ["", *regions_of(rules)]:
        # School holidays are weeks on end, and known for a few years only.
        for category in sorted(set(rules.supported_categories) - {"school"}):
            english = ask(rules, region, years, category)
            is_english = (rules.default_language or "en").startswith("en")
            for row in named(english, english if is_english else ask(rules, region, years, category, local=True)):
                types[row, region].add(TYPES.get(category, "Optional"))
            if category == "public":
                weeks[region] = week(english, years)
    kept_in, days = defaultdict(list), defaultdict(list)
    for (row, region), kinds in types.items():
        kept_in[row, tuple(sorted(kinds))].append(region)
    for ((day, name, local), kinds), regions in sorted(kept_in.items()):
        days[name, local, kinds, tuple(regions)].append(number(day))
    feasts = [
        {"name": name, "local_name": local, "types": kinds, "kept_in": regions, "steps": [b - a for a, b in zip([0, *on], on)]}
        for (name, local, kinds, regions), on in sorted(days.items())
    ]
    return {"feasts": feasts, "weeks": weeks}


def years_of(rules):
    first, last = FIRST_YEARS.get(rules.country, 1975), LAST_YEARS.get(rules.country, 2100)
    return range(max(first, rules.start_year), min(last, rules.end_year) + 1)


def answers(rules):
    """What the package says when asked directly, for the tests: nothing is folded here."""
    for region in ["", *regions_of(rules)]:
        for year in (2013, 2022, 2030):
            public = ask(rules, region, [year - 1, year, year + 1])
            days = sorted(f"{day} {name}" for day in public if day.year == year for name in public.get_list(day))
            yield rules.country, region, year, days, public.get_working_days_count(date(year, 1, 1), date(year, 12, 31))


def main(out):
    countries, frames = [], []
    for code in sorted(holidays.list_supported_countries(include_aliases=False)):
        rules, iso = holidays.country_holidays(code), pycountry.countries.get(alpha_2=code)
        years, name = years_of(rules), getattr(iso, "common_name", iso.name) if iso else type(rules).__base__.__name__
        countries.append({"code": code, "name": name, "first_year": years[0], "last_year": years[-1], "regions": regions_of(rules)})
        frames.append(frame(calendar(rules, years)))
    (out / "holidays/data/holidays.zst").write_bytes(frame(countries) + b"".join(frames))
    compared = [answer for code in COMPARED for answer in answers(holidays.country_holidays(code))]
    (out / "holidays/data/holidays-source.zst").write_bytes(frame(compared))


main(Path(sys.argv[1]))
