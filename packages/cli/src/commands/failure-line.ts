import type { ApiFailure } from '../client/api-client.ts';

/** Formats an API error as kubectl does. */
export function failureLine({ message, reason }: ApiFailure): string {
  return `Error from server (${reason}): ${message}`;
}
