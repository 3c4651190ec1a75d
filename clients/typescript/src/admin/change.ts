import { errorOf, hasCode, OuroError, OutcomeUnknownError } from '../errors.js';
import type { Request } from '../transport/request.js';
import { backOff } from '../transport/retry.js';
import type { Transport } from '../transport/transport.js';

/**
 * Sends a change of the cluster's metadata, and repeats it while other changes get in its way. `isDone` is consulted
 * after each conflict, because another client may have made the same change.
 */
export async function changeMetadata(
  transport: Transport,
  request: Request,
  isDone = async () => false,
): Promise<void> {
  const deadline = transport.deadline(request.options);
  let sentBefore = false;
  for (let conflicts = 1; ; conflicts++) {
    try {
      await transport.send({ ...request, writes: true, omitTimeout: true, sentBefore });
      return;
    } catch (error) {
      if (!(error instanceof OuroError)) throw error;
      sentBefore = error instanceof OutcomeUnknownError;
      const repeats = hasCode(error, 'busy', 'stale') && (await backOff(conflicts, deadline, request.options.signal));
      try {
        if ((repeats || error.status === 409) && (await isDone())) return;
      } catch (readError) {
        throw readError instanceof OuroError ? errorOf(readError, sentBefore) : readError;
      }
      if (!repeats) throw error;
    }
  }
}
