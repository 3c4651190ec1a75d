// The two ways in which a call can fail. Invalid arguments cause a TypeError or a RangeError instead.

export interface Problem {
  readonly code: string;
  readonly detail: string;
  readonly status?: number;
  readonly cause?: unknown;
}

/** A failed call: always a NotAppliedError or an OutcomeUnknownError. */
export abstract class OuroError extends Error {
  /** Why the last attempt failed: a code of the REST API, or one of the client's, such as `timeout`. */
  readonly code: string;
  readonly detail: string;
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;

  constructor({ code, detail, status = 0, cause }: Problem) {
    super(`${code}: ${detail}`, cause === undefined ? {} : { cause });
    this.code = code;
    this.detail = detail;
    this.status = status;
  }
}

/** No attempt changed anything. Every failed read is of this kind. */
export class NotAppliedError extends OuroError {
  override readonly name = 'NotAppliedError';
}

/** The write may have taken effect, or may still do so. Repeating it with `idempotencyKey` applies it at most once. */
export class OutcomeUnknownError extends OuroError {
  override readonly name = 'OutcomeUnknownError';

  constructor(
    problem: Problem,
    readonly idempotencyKey?: string,
  ) {
    super(problem);
  }
}

/** The error of a call that ends with `problem`, given whether any of its attempts may have been applied. */
export function errorOf(problem: Problem, indeterminate: boolean, idempotencyKey?: string): OuroError {
  return indeterminate ? new OutcomeUnknownError(problem, idempotencyKey) : new NotAppliedError(problem);
}

export function hasCode(error: unknown, ...codes: string[]): error is OuroError {
  return error instanceof OuroError && codes.includes(error.code);
}
