import type { EtcdError } from '../base/errors.ts';
import type { WatchHandlers } from '../cluster/member.ts';
import type { Rpc } from './rpc.ts';

/** One key, or all keys from `key` to before `range_end`. */
export interface WatchedRange {
  readonly key: Buffer;
  readonly range_end?: Buffer;
}

export type WatchEvents = Omit<WatchHandlers, 'onEnd'> & { readonly onEnd: (error: EtcdError) => void };

/** Opens a watch and reports its events until `signal` is aborted. Rejects when the stream ends, for any reason. */
export async function readWatch(
  { watch }: Rpc,
  range: WatchedRange,
  fromRevision: bigint,
  { onDelete, onPut }: WatchEvents,
  signal: AbortSignal,
): Promise<never> {
  const stream = await watch.watch();
  const { promise, reject } = Promise.withResolvers<never>();
  const end = (reason: unknown = new Error('the member ended the watch')): void => {
    reject(reason);
    stream.cancel();
  };
  stream.on('error', end);
  stream.on('end', end);
  stream.on('data', ({ events, canceled, cancel_reason: reason }) => {
    for (const { type, kv } of events) {
      if (signal.aborted) break;
      if (type === 'Delete') onDelete();
      // Despite its type, the field is null when the response lacks it.
      else onPut((kv as typeof kv | null)?.value.toString() ?? '');
    }
    if (canceled) end(reason === '' ? undefined : new Error(reason));
  });
  stream.write({ create_request: { ...range, start_revision: fromRevision.toString() } });
  return promise;
}
