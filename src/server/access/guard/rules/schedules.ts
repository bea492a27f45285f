/** The rules for listing and cancelling scheduled records. The rights are those on the target topic. */
import type { Rules } from "./rule.ts";

export const SCHEDULE_RULES = {
  async listSchedules({ broker, rights }, request) {
    const { topic } = request;
    if (topic !== undefined) rights.require("ListSchedules", "describe", "topic", topic);
    const isVisible = (name: string): boolean => rights.allows("describe", "topic", name);
    return await broker.listSchedules({ ...request, isVisible });
  },

  async cancelSchedule({ broker, rights }, request) {
    rights.require("CancelSchedule", "write", "topic", request.topic);
    return await broker.cancelSchedule(request);
  },
} satisfies Partial<Rules>;
