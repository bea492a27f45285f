/**
 * Checks that transfers between accounts never change their sum.
 *
 * A reader gets each partition at its own pace, so it can only add up a consistent cut. Each teller
 * numbers its transfers and has one account per partition. Once the reader has seen number N or a
 * later one in every account, it has all entries of that teller's transfers up to N.
 */

/** One side of a transfer. */
export interface Entry {
  readonly teller: string;
  readonly transfer: number;
  readonly account: number;
  readonly amount: number;
}

interface Book {
  /** The highest transfer number read, by account. */
  readonly latest: number[];
  /** The sum of the entries read, by transfer number, for transfers above the cut. */
  readonly pending: Map<number, number>;
}

export class Ledger {
  readonly #accountsCount: number;
  readonly #complain: (detail: string) => void;
  readonly #books = new Map<string, Book>();
  /** The number of transfers whose sum was checked. */
  audited = 0;

  constructor(accountsCount: number, complain: (detail: string) => void) {
    this.#accountsCount = accountsCount;
    this.#complain = complain;
  }

  add({ teller, transfer, account, amount }: Entry): void {
    const book = this.#books.get(teller) ?? {
      latest: new Array<number>(this.#accountsCount).fill(-1),
      pending: new Map<number, number>(),
    };
    this.#books.set(teller, book);
    const latest = book.latest[account] as number;
    if (transfer <= latest) {
      this.#complain(`account ${account} of ${teller} has transfer ${transfer} after ${latest}`);
      return;
    }
    book.latest[account] = transfer;
    book.pending.set(transfer, (book.pending.get(transfer) ?? 0) + amount);
    this.#audit(teller, book, Math.min(...book.latest));
  }

  /** Checks the remaining transfers. The reader must be at the end, with no transaction open. */
  close(): void {
    for (const [teller, book] of this.#books) this.#audit(teller, book, Number.POSITIVE_INFINITY);
  }

  #audit(teller: string, { pending }: Book, cut: number): void {
    for (const [transfer, sum] of pending) {
      if (transfer > cut) continue;
      pending.delete(transfer);
      this.audited++;
      if (sum !== 0) this.#complain(`transfer ${transfer} of ${teller} changed the sum by ${sum}`);
    }
  }
}
