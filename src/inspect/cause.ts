/** Why something cannot be used. The message says what was found, and `remedy` what to do. */
export class Cause extends Error {
  override readonly name = 'Cause';
  /** The entry in docs/failure-guide.md. */
  readonly id: string;
  readonly remedy: string;

  constructor(id: string, message: string, remedy: string) {
    super(message);
    this.id = id;
    this.remedy = remedy;
  }
}
