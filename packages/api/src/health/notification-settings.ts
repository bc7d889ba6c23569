import type { Secret } from '../core/v1/secret.ts';
import { base64Decode } from '../schema/base64.ts';

export const notificationSecret = { namespace: 'kube-system', name: 'berth-notifications' } as const;
export const notificationTestPath = '/berth/v1/notifications/test';
const notificationFormats = ['alertmanager', 'slack', 'text'] as const;
const urlLengthMax = 2_048;

export interface NotificationSettings {
  readonly url: string;
  readonly format: (typeof notificationFormats)[number];
  readonly heartbeat?: string;
}

export function isNotificationSecret({ name, namespace }: Pick<Secret['metadata'], 'name' | 'namespace'>): boolean {
  return name === notificationSecret.name && namespace === notificationSecret.namespace;
}

/** Returns the URL without surrounding white space. The error does not quote it, because it is a credential. */
export function checkedReceiverUrl(field: string, text: string): string {
  const url = text.trim();
  if (url.length <= urlLengthMax && /^https?:\/\/[^\s\p{Cc}]+$/iu.test(url) && URL.canParse(url)) return url;
  const expected = `one http:// or https:// URL of at most ${urlLengthMax} characters, without spaces`;
  throw new Error(`${field} is ${url === '' ? 'empty' : 'not valid'}; expected ${expected}`);
}

/** Throws if the Secret was written with invalid values. */
export function notificationSettingsOf({ data }: Secret): NotificationSettings {
  const field = (key: string) => `data.${key} of Secret ${notificationSecret.namespace}/${notificationSecret.name}`;
  const text = (key: string) => new TextDecoder().decode(base64Decode(data?.[key] ?? '')).trim();
  const format = notificationFormats.find((each) => each === (text('format') || 'text'));
  if (format === undefined)
    throw new Error(`${field('format')} is not valid; expected one of ${notificationFormats.join(', ')}`);
  const url = (key: string) => checkedReceiverUrl(field(key), text(key));
  return { url: url('url'), format, ...(text('heartbeat') !== '' && { heartbeat: url('heartbeat') }) };
}
