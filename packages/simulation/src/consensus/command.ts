const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The commands of the simulated cluster's key-value store. */
export type Command =
  | { readonly op: 'register' }
  | { readonly op: 'put'; readonly key: string; readonly value: string }
  | { readonly op: 'cas'; readonly key: string; readonly expect: string | undefined; readonly value: string }
  | { readonly op: 'delete'; readonly key: string }
  /** Proposed by a leader with its term as the fence, and rejected in any other term (rule 64). */
  | { readonly op: 'fenced'; readonly fence: number }
  /** Expires the least recently used session (rule 61). */
  | { readonly op: 'expire'; readonly session: number };

/** A command with the proposer's wall clock, because applying must not read a clock (rules 27, 66). */
export interface TimedCommand {
  readonly command: Command;
  readonly wallMs: number;
}

/** `padBytes` of padding make the entry larger. */
export function encodeCommand(timed: TimedCommand, padBytes: number): Uint8Array {
  const text = encoder.encode(JSON.stringify(timed));
  const bytes = new Uint8Array(text.length + 1 + padBytes);
  bytes.set(text);
  return bytes;
}

export function decodeCommand(bytes: Uint8Array): TimedCommand {
  const end = bytes.indexOf(0);
  return JSON.parse(decoder.decode(bytes.subarray(0, end < 0 ? bytes.length : end))) as TimedCommand;
}
