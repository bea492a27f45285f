/** The Admin service's methods for the voters, and for stopping nodes safely. */

import type { NodeChoice } from "../../../core/metadata/voters.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { checkCount } from "../calls/checks.ts";
import type { AdminCall } from "../calls/method.ts";

export const VOTER_HANDLERS = {
  ChangeVoters: changeVoters,
  CheckStop: checkStop,
} as const;

async function changeVoters(
  request: In.ChangeVotersRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.ChangeVotersResponse> {
  const asked = {
    voterIds: given("voter_ids", request.voterIds),
    leaving: choiceOf(given("leaving_ids", request.leavingIds), request.leavingMachine),
    expectedIds: given("expected_ids", request.expectedIds),
    validateOnly: request.validateOnly,
    isUnconfirmed: !request.confirm,
  };
  return await broker.controller("change-voters", asked, timeoutMs);
}

async function checkStop(
  request: In.CheckStopRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.CheckStopResponse> {
  const asked = choiceOf(given("broker_ids", request.brokerIds), request.machine);
  return await broker.controller("check-stop", asked, timeoutMs);
}

function given(field: string, ids: readonly number[]): readonly number[] | undefined {
  return ids.length > 0 ? checkCount(field, ids) : undefined;
}

function choiceOf(brokerIds: readonly number[] | undefined, machine: string): NodeChoice {
  return { brokerIds, machine: machine || undefined };
}
