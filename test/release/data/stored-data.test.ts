import { RELEASES } from "../builds.ts";
import { testStoredData } from "./stored-data.ts";

testStoredData(RELEASES);
