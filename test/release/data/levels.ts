/** The level that introduced each kind of data. A fixture has that data from this level on. */
export const TRANSACTIONS_METADATA_VERSION: number = 2;
export const SECURITY_METADATA_VERSION: number = 4;
export const CONSUMER_GROUPS_METADATA_VERSION: number = 5;
export const SHARE_GROUPS_METADATA_VERSION: number = 6;
export const OPERATIONS_METADATA_VERSION: number = 7;
export const REMOTE_STORAGE_METADATA_VERSION: number = 9;
export const SCHEDULES_METADATA_VERSION: number = 10;
export const JOBS_METADATA_VERSION: number = 11;
export const MIRRORS_METADATA_VERSION: number = 11;
export const STANDBY_METADATA_VERSION: number = 12;
export const PLACEMENT_METADATA_VERSION: number = 12;
export const TOPIC_LIMITS_METADATA_VERSION: number = 12;
export const VOTERS_METADATA_VERSION: number = 13;
export const MANUAL_DENIES_METADATA_VERSION: number = 13;
export const BEGINNINGS_METADATA_VERSION: number = 14;
export const DEAD_LETTERS_METADATA_VERSION: number = 14;
