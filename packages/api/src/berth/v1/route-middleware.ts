import { checkMiddlewareSpec, type MiddlewareSpec } from '../../ingress/middleware-spec.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { json } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface RouteMiddleware extends ApiObject {
  readonly spec: MiddlewareSpec;
}

const routeMiddlewareMessage: Message<RouteMiddleware> = message({
  name: 'berth.v1.RouteMiddleware',
  description: 'A step that the ingress proxy applies to the requests of the routes that name it.',
  fields: {
    ...apiObjectFields,
    // A message would drop a misspelled option before the validation sees it.
    spec: required(json(2, 'One middleware, such as basicAuth or headers, with the options that it has in Traefik.')),
  },
});

export const routeMiddleware: Kind<RouteMiddleware> = kind({
  group: 'berth.dev',
  version: 'v1',
  kind: 'RouteMiddleware',
  plural: 'routemiddlewares',
  singular: 'routemiddleware',
  namespaced: true,
  message: routeMiddlewareMessage,
  verbs: allVerbs,
  subresources: [],
  jsonOnly: true,
  nameError: checkDnsSubdomain,
  checkCreate: ({ spec }, errors) => checkMiddlewareSpec(spec, errors),
  checkUpdate: ({ spec }, _old, errors) => checkMiddlewareSpec(spec, errors),
  columns: [nameColumn, textColumn('Type', 'What it does.', ({ spec }) => Object.keys(spec).join(',')), ageColumn],
});
