import { ApiError, routeNotFound } from '@berth/api';
import type { PageFile, PageFiles } from '@berth/dashboard';
import { messageOf } from '@berth/world';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';

/** Forbids external resources, framing, and inline code other than the page's loader. */
const contentSecurityPolicy = ({ scriptHashes }: PageFile, name: string): string =>
  [
    "default-src 'none'",
    ["script-src 'self'", ...scriptHashes].join(' '),
    "font-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    // The manual shows no data of the cluster. Its generator uses inline styles and icons, and assigns HTML.
    ...(name.split('/')[0] === 'manual'
      ? ["style-src 'self' 'unsafe-inline'", "img-src 'self' data:"]
      : ["style-src 'self'", "img-src 'self'", "require-trusted-types-for 'script'"]),
  ].join('; ');

const headers = {
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'permissions-policy': 'camera=(), geolocation=(), microphone=()',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
} as const;

/** Serves the dashboard's static files without authentication. The API authorizes the requests for data. */
export function pageRoutes(app: FastifyInstance, files: PageFiles): void {
  const serve = async (request: FastifyRequest, reply: FastifyReply, name: string): Promise<FastifyReply> => {
    const file = await files.find(name).catch((error: unknown) => {
      request.log.error({ err: error }, 'failed to build the dashboard');
      throw new ApiError('ServiceUnavailable', `failed to build the dashboard: ${messageOf(error)}`);
    });
    if (file === undefined) throw routeNotFound();
    const isZipped = /\bgzip\b/.test(String(request.headers['accept-encoding'] ?? ''));
    return reply
      .headers(headers)
      .headers({
        'cache-control': file.isNamedByContent ? 'public, max-age=31536000, immutable' : 'no-cache',
        'content-security-policy': contentSecurityPolicy(file, name),
        'content-type': file.contentType,
        vary: 'accept-encoding',
        ...(isZipped ? { 'content-encoding': 'gzip' } : {}),
      })
      .send(isZipped ? file.zipped : file.bytes);
  };
  app.get('/dashboard', (request, reply) => serve(request, reply, 'index.html'));
  app.get<{ Params: { '*': string } }>('/dashboard/*', (request, reply) =>
    serve(request, reply, request.params['*'] || 'index.html'),
  );
}
