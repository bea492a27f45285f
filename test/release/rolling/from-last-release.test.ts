/** Upgrades a cluster, a streams application and a mirror. */
import { describe, it } from "vitest";
import { LAST_RELEASE } from "../builds.ts";
import { expectServiceStaysExact } from "./default-service.ts";
import { expectMirrorContinues } from "./mixed-mirror.ts";
import { testRollingUpgrade } from "./rolling-upgrade.ts";
import { expectStreamsContinue } from "./streams-upgrade.ts";

const { version } = LAST_RELEASE;

describe(`a cluster of release ${version}`, () => testRollingUpgrade(LAST_RELEASE));

it(`a service without options stays exact while a cluster of ${version} is upgraded`, () =>
  expectServiceStaysExact(LAST_RELEASE));

it(`an application of ${version} ends with the batch results`, () =>
  expectStreamsContinue(LAST_RELEASE));

it(`a mirror continues with ${version} or the current build as its copier and as its target`, () =>
  expectMirrorContinues(LAST_RELEASE));
