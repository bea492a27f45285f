/** Cron expressions by croner, which is loaded at the first use. */
import { OttlaError } from "../../core/model/errors.ts";
import type { Calendar } from "../../ports/calendar.ts";
import { loadPackage } from "../system/load-package.ts";

interface Croner {
  readonly Cron: new (
    pattern: string,
    options: { readonly timezone: string },
  ) => { nextRun(after: Date): Date | null };
}

let croner: Croner | undefined;

export const cronerCalendar: Calendar = {
  next(cron, timeZone, afterMs) {
    croner ??= loadPackage<Croner>("croner");
    const badCron = (why: string) =>
      new OttlaError("INVALID_RECORD", `the cron expression ${JSON.stringify(cron)} ${why}`);
    // croner would take text with a colon for a date.
    if (!/^(?:@[a-z]+|[^\s:]+(?: +[^\s:]+){4,5})$/.test(cron)) {
      throw badCron("must have five fields, or six with seconds, or be a name such as @daily");
    }
    try {
      return new croner.Cron(cron, { timezone: timeZone }).nextRun(new Date(afterMs))?.getTime();
    } catch (thrown) {
      const { message } = thrown as Error;
      if (!message.startsWith("CronDate"))
        throw badCron(`is invalid: ${message.replace(/^\w+: /, "")}`);
      const text = `the time zone ${JSON.stringify(timeZone)} is not known; expected a name such as Europe/Berlin`;
      throw new OttlaError("INVALID_RECORD", text);
    }
  },
};
