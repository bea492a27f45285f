/** A consumer's identity in its group. A transaction needs it to commit the group's offsets. */
export interface GroupMetadata {
  /** `groupMetadata()` always sets it. */
  readonly groupId?: string;
  /** Absent unless the member is static. */
  readonly groupInstanceId?: string;
  readonly memberId: string;
  /**
   * Increases with each rebalance that the member takes part in. With `groupProtocol` "consumer",
   * it is the member epoch.
   */
  readonly generationId: number;
}
