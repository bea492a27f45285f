/** The limits of a reassignment job, which clients and the controller share. */
export const REASSIGNMENT_LIMITS = {
  /** A job is one record, which must fit an entry of the metadata log. */
  movesCount: 40_000,
  /** Moves in progress in the whole cluster. */
  movingCount: 500,
  defaultMovesPerBroker: 5,
} as const;
