/** The Admin service's methods for the voters, and for stopping nodes safely. */

import type { NodeChoice } from "../../../core/metadata/voters.ts";
import { ottla } from "../../../gen/ottla.js";
import { checkCount } from "../calls/checks.ts";
import { type AdminCall, method } from "../calls/method.ts";

const v1 = ottla.v1;
type Ids = readonly number[] | null | undefined;

export const VOTER_METHODS = {
  ChangeVoters: method(v1.ChangeVotersRequest, v1.ChangeVotersResponse, changeVoters),
  CheckStop: method(v1.CheckStopRequest, v1.CheckStopResponse, checkStop),
} as const;

async function changeVoters(
  request: ottla.v1.ChangeVotersRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.ChangeVotersResponse.$Properties> {
  const asked = {
    voterIds: given("voter_ids", request.voterIds),
    leaving: choiceOf(given("leaving_ids", request.leavingIds), request.leavingMachine),
    expectedIds: given("expected_ids", request.expectedIds),
    validateOnly: request.validateOnly ?? false,
  };
  const reply = await broker.controller("change-voters", asked, timeoutMs);
  return {
    from: [...reply.from],
    to: [...reply.to],
    leavingIds: [...reply.leavingIds],
    warnings: [...reply.warnings],
  };
}

async function checkStop(
  request: ottla.v1.CheckStopRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.CheckStopResponse.$Properties> {
  const asked = choiceOf(given("broker_ids", request.brokerIds), request.machine);
  const { brokerIds, reasons, topics } = await broker.controller("check-stop", asked, timeoutMs);
  return { brokerIds: [...brokerIds], reasons: [...reasons], topics: [...topics] };
}

function given(field: string, ids: Ids): readonly number[] | undefined {
  return ids?.length ? checkCount(field, ids) : undefined;
}

function choiceOf(brokerIds: readonly number[] | undefined, machine?: string | null): NodeChoice {
  return { brokerIds, machine: machine || undefined };
}
