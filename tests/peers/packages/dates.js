import { TZDate } from "@date-fns/tz";
import { addDays, format } from "date-fns";
import dayjs from "dayjs";
import timezone from "dayjs/plugin/timezone.js";
import utc from "dayjs/plugin/utc.js";
import { DateTime, Duration, Info } from "luxon";

dayjs.extend(utc);
dayjs.extend(timezone);

export function observe() {
  const before = DateTime.fromISO("2026-03-07T12:00", { zone: "America/New_York" });
  const after = before.plus({ days: 1 });
  return {
    luxon: [after.toISO(), after.diff(before, "hours").hours, after.setZone("Asia/Kolkata").toFormat("ff ZZZZ, ZZZZZ")],
    locales: ["en-GB", "de", "ja", "pt-BR"].map((locale) => after.setLocale(locale).toLocaleString(DateTime.DATETIME_HUGE)),
    words: [Info.months("long", { locale: "ru" }), before.toRelative({ base: after.plus({ days: 2 }), locale: "fr" })],
    duration: Duration.fromObject({ hours: 1, minutes: 30 }, { locale: "es" }).toHuman(),
    parsed: DateTime.fromFormat("3 mai 2026", "d LLLL yyyy", { locale: "fr", zone: "Europe/Paris" }).toISO(),
    invalid: after.setZone("Mars/Olympus").invalidReason,
    dateFns: format(addDays(new TZDate(2026, 2, 28, 12, "Europe/Berlin"), 1), "yyyy-MM-dd HH:mm xxx"),
    dayjs: dayjs.utc("2026-07-01T12:00:00Z").tz("Australia/Adelaide").format(),
  };
}
