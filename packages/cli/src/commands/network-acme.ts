import { readFile } from 'node:fs/promises';
import { type ConfigMap, pemBlocks } from '@berth/api';
import { acmeObjectNames, acmeSettingsOf } from '@berth/api/ingress';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface AcmeOptions {
  readonly acceptTerms?: boolean;
  readonly email?: string;
  readonly caFile?: string;
  readonly prevalidated?: boolean;
}

const name = acmeObjectNames.settings;
const collection = '/api/v1/namespaces/kube-system/configmaps';
const path = `${collection}/${name}`;

const knownDirectories: ReadonlyMap<string, string> = new Map([
  ['letsencrypt', 'https://acme-v02.api.letsencrypt.org/directory'],
  ['letsencrypt-staging', 'https://acme-staging-v02.api.letsencrypt.org/directory'],
]);

/** Sets the ACME directory, or turns automatic HTTPS off, and prints the resulting setting. */
export async function setAcme(
  client: ApiClient,
  terminal: Terminal,
  directory: string | undefined,
  options: AcmeOptions,
): Promise<number> {
  if ((directory ?? 'off') === 'off' && Object.keys(options).length > 0)
    throw new Error('the options need a directory: letsencrypt, letsencrypt-staging or an https URL');
  const data = directory === undefined ? undefined : directory === 'off' ? {} : await settingsOf(directory, options);
  const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data };
  const stored = await client
    .json<ConfigMap>({ path, ...(data && { method: 'PUT', body }) })
    .catch((error: unknown) => {
      if (!(error instanceof ApiFailure) || error.code !== 404) throw error;
      return data && client.json<ConfigMap>({ method: 'POST', path: collection, body });
    });
  const settings = acmeSettingsOf(stored);
  terminal.line(settings ? `Automatic HTTPS uses ${settings.directory}` : 'Automatic HTTPS is off');
  return 0;
}

async function settingsOf(given: string, { acceptTerms, caFile, email, prevalidated }: AcmeOptions): Promise<object> {
  const directory = knownDirectories.get(given) ?? given;
  if (URL.parse(directory)?.protocol !== 'https:')
    throw new Error(
      `the directory is ${JSON.stringify(given)}; expected letsencrypt, letsencrypt-staging, an https URL, or off`,
    );
  if (email !== undefined && !/^[^\s@,]+@[^\s@,]+$/.test(email))
    throw new Error(`--email is ${JSON.stringify(email)}; expected one email address`);
  if (acceptTerms !== true)
    throw new Error(`read the terms of service, which ${directory} links to, and pass --accept-terms to accept them`);
  const ca = caFile === undefined ? undefined : await readFile(caFile, 'utf8');
  const labels = new Set(pemBlocks(ca ?? '').map(({ label }) => label));
  if (ca !== undefined && (labels.size !== 1 || !labels.has('CERTIFICATE')))
    throw new Error(`--ca-file ${caFile} must contain PEM certificates and nothing else`);
  return { directory, acceptTerms: 'true', email, ca, ...(prevalidated === true && { prevalidated: 'true' }) };
}
