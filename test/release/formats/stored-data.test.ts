import { FORMATS } from "../builds.ts";
import { testStoredData } from "../data/stored-data.ts";

testStoredData(FORMATS);
