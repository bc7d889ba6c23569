// The domain and the password that all previews of a stack share.

import { randomBytes } from 'node:crypto';
import { checkDnsSubdomain, type Secret } from '@berth/api';
import { found } from '@berth/client';
import { created, decodeText, encodeText, previewSettingsName, secretPath } from '@berth/stack';
import { hostCryptography } from './host-cryptography.ts';
import type { StackContext } from './stack-context.ts';

export interface PreviewSettings {
  readonly domain: string;
  readonly password: string;
}

export const previewUser = 'preview';

export async function storedPreviewSettings(context: StackContext): Promise<PreviewSettings | undefined> {
  const secret = await found<Secret>(context.client, secretPath(context, previewSettingsName(context.stack)));
  return secret && { domain: decodeText(secret.data?.['domain']), password: decodeText(secret.data?.['password']) };
}

/** The stored settings with the domain of the flag, or new ones. */
export async function previewSettings(context: StackContext, named: string | undefined): Promise<PreviewSettings> {
  const stored = await storedPreviewSettings(context);
  const domain = named?.toLowerCase().replace(/^\*\./, '') ?? stored?.domain;
  if (domain === undefined)
    throw new Error(
      `the first preview of ${context.stack} needs --domain, such as preview.example.com. Point the DNS record *.preview.example.com to your servers`,
    );
  if (checkDnsSubdomain(domain) !== undefined || !(domain.includes('.') || domain === 'localhost'))
    throw new Error(`--domain: expected a name such as preview.example.com, got ${JSON.stringify(named)}`);
  return { domain, password: stored?.password || randomBytes(12).toString('base64url') };
}

/** Returns what is stored afterwards. Of two first previews, the password of the earlier one counts. */
export async function storePreviewSettings(context: StackContext, wanted: PreviewSettings): Promise<PreviewSettings> {
  const { client, namespace, stack } = context;
  const name = previewSettingsName(stack);
  const dataOf = ({ domain, password }: PreviewSettings) => {
    const auth = `${previewUser}:${hostCryptography().hashPassword(password, `${namespace}/${name}`)}`;
    return { domain: encodeText(domain), password: encodeText(password), auth: encodeText(auth) };
  };
  const body = { apiVersion: 'v1', kind: 'Secret', metadata: { name }, data: dataOf(wanted) };
  if (await created(client, { path: secretPath(context), body })) return wanted;
  const settings = { ...wanted, password: (await storedPreviewSettings(context))?.password || wanted.password };
  const patch = {
    method: 'PATCH',
    contentType: 'application/merge-patch+json',
    body: { data: dataOf(settings) },
  } as const;
  await client.json({ ...patch, path: secretPath(context, name) });
  return settings;
}
