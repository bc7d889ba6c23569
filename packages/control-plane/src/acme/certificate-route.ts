import { formatTime, resources, unauthorized } from '@berth/api';
import { type RouteCertificate, type RouteCertificateList, routeCertificatesPath } from '@berth/api/ingress';
import { servedCertificates, servedSecret, untilRoutesCompiled } from '@berth/controllers';
import { type Query, queryText } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import { stateOf } from '../http/request-state.ts';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';
import { Visibility } from '../rest/visibility.ts';
import { certificateIn } from './certificate-secrets.ts';
import { httpsOffer } from './https-offer.ts';

const { ingresses } = resources;

/**
 * `GET /berth/v1/network/certificates[?namespace=NAME][&host=NAME]`: what every TLS client sees of the certificates of routes, in
 * the namespaces whose Ingresses the user may list. A client that reads the Secrets instead would receive the keys.
 */
export function certificateRoute(app: FastifyInstance, server: HandlerDependencies): void {
  app.get(routeCertificatesPath, async (request): Promise<RouteCertificateList> => {
    const { requester } = stateOf(request);
    if (requester === undefined) throw unauthorized();
    const { cache } = server;
    const wanted = queryText(request.query as Query, 'namespace');
    const visibility = new Visibility(server, requester, 'list');
    // The route table lacks the Ingresses of other controllers.
    const named = cache
      .of(ingresses)
      .list(wanted)
      .flatMap(({ metadata, spec }) => spec?.tls?.map(({ secretName }) => `${metadata.namespace}/${secretName}`) ?? []);
    await untilRoutesCompiled(cache);
    const items: RouteCertificate[] = [];
    for (const key of new Set([...servedCertificates(cache), ...named])) {
      const [namespace = '', secret = ''] = key.split('/');
      if (namespace !== (wanted ?? namespace)) continue;
      if ((await visibility.scopeOf(ingresses.resource, { namespace })) === undefined) continue;
      // A Secret that no route uses has not been read yet.
      await new Promise<void>((resolve) => server.world.timers.soon(resolve));
      const certificate = certificateIn(servedSecret(cache, key));
      if (certificate === undefined) continue;
      const notAfter = formatTime(certificate.validToDate.getTime());
      // Node reports no issuer for a certificate whose issuer name is empty.
      items.push({ namespace, secret, notAfter, issuer: (certificate.issuer ?? '').replaceAll('\n', ', ') });
    }
    const host = queryText(request.query as Query, 'host');
    return { items, ...(host !== undefined && { https: httpsOffer(cache, host) }) };
  });
}
