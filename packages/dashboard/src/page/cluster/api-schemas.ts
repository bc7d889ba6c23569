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
  readonly #documents = new Map<string, Promise<OpenApiDocument | undefined>>();

  /** Undefined if the server publishes no schema for the kind, or cannot be reached. */
  async ofKind(apiVersion: string, kind: string): Promise<FieldSchema | undefined> {
    if (this.#index === undefined || performance.now() - this.#index.atMs > indexAgeMaxMs) {
      const paths = apiRequest<OpenApiIndex>('/openapi/v3').then(
        (index) => index.paths,
        () => undefined,
      );
      this.#index = { atMs: performance.now(), paths };
    }
    const url = (await this.#index.paths)?.[`${apiVersion.includes('/') ? 'apis' : 'api'}/${apiVersion}`]
      ?.serverRelativeURL;
    if (url === undefined) return undefined;
    const loading =
      this.#documents.get(url) ?? apiRequest<OpenApiDocument>(url).catch(() => void this.#documents.delete(url));
    this.#documents.set(url, loading);
    const document = await loading;
    return document && FieldSchema.ofKind(document, apiVersion, kind);
  }

  /** The schema of the map that the cursor is in. */
  async around({ apiVersion, kind, path }: CursorPlace): Promise<FieldSchema | undefined> {
    return path.reduce((schema, step) => schema?.at(step), await this.ofKind(apiVersion, kind));
  }
}
