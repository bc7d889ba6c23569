import { base64Encode } from '../../schema/base64.ts';
import type { Draft } from '../../schema/message.ts';
import type { Secret } from './secret.ts';

/** `stringData` is write-only: its values are merged into `data` and take precedence. */
export function fillSecret(secret: Draft<Secret>): void {
  if (secret.stringData === undefined) return;
  const data: Record<string, string> = { ...secret.data };
  const encoder = new TextEncoder();
  // Allocating a buffer costs more than encoding a short text.
  for (const key of Object.keys(secret.stringData)) {
    const text = secret.stringData[key] ?? '';
    data[key] = /[^ -~]/.test(text) ? base64Encode(encoder.encode(text)) : btoa(text);
  }
  secret.data = data;
  delete secret.stringData;
}
