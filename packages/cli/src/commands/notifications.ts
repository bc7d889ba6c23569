import { readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import type { Secret } from '@berth/api';
import {
  checkedReceiverUrl,
  type NotificationSettings,
  notificationSecret,
  notificationSettingsOf,
  notificationTestPath,
} from '@berth/api/health';
import { findObject } from '@berth/client';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { save } from '../client/saved-object.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface NotificationFlags {
  readonly urlFile?: string;
  readonly format?: NotificationSettings['format'];
  readonly heartbeat?: string;
  readonly heartbeatFile?: string;
}

const path = `/api/v1/namespaces/${notificationSecret.namespace}/secrets/${notificationSecret.name}`;
const off = 'Notifications are off. Turn them on with "berth notifications set URL".';

export async function setNotifications(
  client: ApiClient,
  terminal: Terminal,
  given: string | undefined,
  flags: NotificationFlags,
  input: AsyncIterable<Uint8Array> = process.stdin,
): Promise<number> {
  const read = async (name: string, value: string | undefined, flag: string, file: string | undefined) => {
    if (file === undefined)
      return value === undefined ? undefined : checkedReceiverUrl(name, value === '-' ? await text(input) : value);
    if (value !== undefined) throw new Error(`both ${name} and ${flag} are given; expected one of them`);
    const content = await readFile(file, 'utf8').catch(({ code }: NodeJS.ErrnoException) => {
      // The name is not quoted, because it may be the URL itself.
      throw new Error(`${flag} cannot be read (${code}); expected a file that contains the URL`);
    });
    return checkedReceiverUrl(`the content of ${flag}`, content);
  };
  const url = await read('the URL', given, '--url-file', flags.urlFile);
  if (url === undefined) throw new Error('the URL is missing; expected a URL, "-" for standard input, or --url-file');
  const heartbeat = await read('--heartbeat', flags.heartbeat, '--heartbeat-file', flags.heartbeatFile);
  const stringData = { url, format: flags.format, heartbeat };
  await save(client, path, { apiVersion: 'v1', kind: 'Secret', metadata: notificationSecret, stringData });
  terminal.line('The settings are saved.');
  return await testNotifications(client, terminal);
}

export async function showNotifications(client: ApiClient, terminal: Terminal): Promise<number> {
  const secret = (await findObject(client, path)) as Secret | undefined;
  if (secret === undefined) terminal.line(off);
  else {
    const { format, heartbeat } = notificationSettingsOf(secret);
    terminal.line(`Format: ${format}`);
    terminal.line(`Heartbeat: ${heartbeat === undefined ? 'off' : 'on'}`);
    terminal.line(`URLs: in the Secret ${notificationSecret.namespace}/${notificationSecret.name}`);
  }
  return 0;
}

export async function testNotifications(client: ApiClient, terminal: Terminal): Promise<number> {
  if ((await findObject(client, path)) === undefined) throw new Error(off);
  await client.json({ method: 'POST', path: notificationTestPath }).catch((cause: unknown) => {
    if (!(cause instanceof ApiFailure) || (cause.code !== 404 && cause.code !== 400)) throw cause;
    const message =
      cause.code === 404
        ? 'this cluster sends no notifications: it is simulated'
        : `${cause.message}. Set another URL or --format, or repair the receiver and run "berth notifications test"`;
    throw new Error(message, { cause });
  });
  terminal.line('The receiver has accepted a test message.');
  return 0;
}

export async function removeNotifications(client: ApiClient, terminal: Terminal): Promise<number> {
  if ((await findObject(client, path)) !== undefined) await client.json({ method: 'DELETE', path });
  terminal.line(off);
  return 0;
}
