import { createHash } from 'node:crypto';
import { isCopyNamespace, resources } from '@berth/api';
import type { AcmeSettings } from '@berth/api/ingress';
import type { CertificateRequest } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import { type OrderIdentity, previewHistoryKey } from './order-history.ts';

export interface Order extends CertificateRequest {
  readonly namespace: string;
  readonly settings: AcmeSettings;
  readonly identity: OrderIdentity;
  readonly historyKey: string;
}

export function orderOf(request: CertificateRequest, settings: AcmeSettings, cache: Pick<ObjectCache, 'of'>): Order {
  const { about, hosts, secretName } = request;
  // Corrected settings end the delay too.
  const subject = createHash('sha256')
    .update(JSON.stringify([settings, hosts]))
    .digest('hex')
    .slice(0, 16);
  const { namespace = '' } = about.metadata;
  const historyKey = isCopyNamespace(cache.of(resources.namespaces).get(namespace)) ? previewHistoryKey : namespace;
  return { ...request, namespace, historyKey, settings, identity: { secretName, subject } };
}
