import { FieldSchema, type OpenApiDocument } from '../model/api-schema.ts';
import type { CursorPlace } from '../model/cursor-place.ts';
import { apiRequest } from './api-request.ts';

interface OpenApiIndex {
  readonly paths?: Readonly<Record<string, { readonly serverRelativeURL: string }>>;
}

/** The index is read again after this time, because definitions change. */
const indexAgeMaxMs = 15_000;

/** The server's OpenAPI schemas. Each group version is loaded when it is first needed. */
export class ApiSchemas {
  #index: { readonly atMs: number; readonly paths: Promise<OpenApiIndex['paths']> } | undefined;
  /** By URL, which contains a hash of the document. */
  readonly #documents = new Map<string, Promise<OpenApiDocument>>();

  /** Undefined if the server publishes no schema for the kind. Throws if the schemas cannot be read. */
  async ofKind(apiVersion: string, kind: string): Promise<FieldSchema | undefined> {
    if (this.#index === undefined || performance.now() - this.#index.atMs > indexAgeMaxMs) {
      const paths = apiRequest<OpenApiIndex>('/openapi/v3').then(
        (index) => index.paths,
        (error: unknown) => {
          this.#index = undefined;
          throw error;
        },
      );
      this.#index = { atMs: performance.now(), paths };
    }
    const url = (await this.#index.paths)?.[`${apiVersion.includes('/') ? 'apis' : 'api'}/${apiVersion}`]
      ?.serverRelativeURL;
    if (url === undefined) return undefined;
    const loading =
      this.#documents.get(url) ??
      apiRequest<OpenApiDocument>(url).catch((error: unknown) => {
        this.#documents.delete(url);
        throw error;
      });
    this.#documents.set(url, loading);
    return FieldSchema.ofKind(await loading, apiVersion, kind);
  }

  /** The schema of the map that the cursor is in. The check of the text reports a failure. */
  async around({ apiVersion, kind, path }: CursorPlace): Promise<FieldSchema | undefined> {
    return path.reduce((schema, step) => schema?.at(step), await this.ofKind(apiVersion, kind).catch(() => undefined));
  }
}
