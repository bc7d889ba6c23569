import { formatTime, kubernetesVersion, notAcceptable } from '@berth/api';
import type { FastifyInstance } from 'fastify';
import { parseAccept } from '../http/media-type.ts';
import { send } from './responses/error-response.ts';
import { valueResponse } from './responses/object-response.ts';
import type { ApiServerOptions } from './server-options.ts';

/** `/statusz` and `/flagz` describe this server, as text unless the client asks for their kind. */
export function processRoutes(
  app: FastifyInstance,
  { clusterInfo, flags = {}, world: { clock } }: ApiServerOptions,
): void {
  const [startTime, startedMs] = [formatTime(clock.wallMs()), clock.monotonicMs()];
  const { gitVersion, major, minor } = kubernetesVersion;
  const name = clusterInfo.serverName;
  const pages = {
    Flagz: () => ({ flags }),
    Statusz: () => ({
      startTime,
      uptimeSeconds: Math.floor((clock.monotonicMs() - startedMs) / 1000),
      binaryVersion: gitVersion.slice(1),
      emulationVersion: `${major}.${minor}`,
      paths: ['/flagz', '/healthz', '/livez', '/metrics', '/readyz', '/statusz', '/version'],
    }),
  };
  for (const [kind, contentNow] of Object.entries(pages))
    app.get(`/${kind.toLowerCase()}`, (request, reply) => {
      const content = contentNow();
      for (const {
        parameters: { as, g, v },
        type,
      } of parseAccept(request.headers.accept)) {
        if (['text/plain', 'text/*', '*/*'].includes(type)) {
          const lines = Object.entries('flags' in content ? flags : content).map(
            ([key, value]) => `${key}: ${value}\n`,
          );
          return reply.type('text/plain; charset=utf-8').send(`${name} ${kind.toLowerCase()}\n\n${lines.join('')}`);
        }
        const encoding = (['json', 'yaml'] as const).find((each) => type === `application/${each}`);
        if (encoding === undefined || as !== kind || g !== 'config.k8s.io' || (v !== 'v1beta1' && v !== 'v1alpha1'))
          continue;
        send(reply, valueResponse({ kind, apiVersion: `${g}/${v}`, metadata: { name }, ...content }, encoding));
        return reply;
      }
      throw notAcceptable(['text/plain', `application/json;g=config.k8s.io;v=v1beta1;as=${kind}`]);
    });
}
