/** The paths of the table are below this one. */
export const endpointRoot = '/berth/v1';

/** A JSON Schema, as OpenAPI 3.1 uses it. */
export type JsonSchema = Readonly<Record<string, unknown>>;

/** Who may call an endpoint. */
export type Callers =
  /** No credential is needed, except one that the body carries. */
  | { readonly kind: 'anyone' }
  /** Every authenticated user, with the default roles and bindings. */
  | { readonly kind: 'users' }
  /** Administrators, and users with a role that allows the path. `defaultRole` is such a role, without a binding. */
  | { readonly kind: 'path'; readonly defaultRole?: string }
  /** The same, and users who have a permission on objects. */
  | { readonly kind: 'objects'; readonly permission: string }
  /** Only the cluster's own machines, by their certificates. */
  | { readonly kind: 'machines'; readonly of: readonly ('servers' | 'nodes')[] };

export interface Parameter {
  readonly description: string;
  /** Without it, the value is any string. */
  readonly schema?: JsonSchema;
  /** Only for a query parameter: those of the path are always required. */
  readonly isRequired?: true;
}

export type Body =
  /** `schema` names a written or a derived schema. Without it, the document says only that the body is JSON. */
  | { readonly mediaType: 'application/json'; readonly schema?: string }
  | { readonly mediaType: 'application/x-ndjson' | 'application/octet-stream' };

/** One route. Its texts are Markdown, with links relative to the manual's directory. */
export interface Endpoint {
  /** The `operationId`, from which generated clients take the names of their methods. */
  readonly id: string;
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** With `{name}` for each parameter. */
  readonly path: string;
  readonly summary: string;
  readonly callers: Callers;
  /** An internal endpoint is used only between Berth's own processes. */
  readonly stability: 'stable' | 'internal';
  /** Absent if both kinds of cluster serve it. `simulated` includes forks. */
  readonly onlyOn?: 'real' | 'simulated';
  /** By name. Those that the path does not name belong to the query. */
  readonly parameters?: Readonly<Record<string, Parameter>>;
  readonly request?: Body;
  /** The status code of a success, if it is not 200. */
  readonly status?: 101 | 201 | 204;
  readonly response?: Body;
  /** The failures that are specific to this endpoint, by status code. */
  readonly failures?: Readonly<Record<number, string>>;
}

/** The endpoints of one subject: a tag of the OpenAPI document, and a section of the reference page. */
export interface EndpointGroup {
  readonly title: string;
  readonly endpoints: readonly Endpoint[];
}

export function json(schema?: string): Body {
  return { mediaType: 'application/json', ...(schema === undefined ? {} : { schema }) };
}

export function isInPath({ path }: Endpoint, parameter: string): boolean {
  return path.includes(`{${parameter}}`);
}
