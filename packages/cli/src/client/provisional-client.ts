import { ApiClient, type ApiRequest, type WebSocketRequest } from './api-client.ts';

/**
 * A client for work that begins on an assumption. It sends reads at once, but holds back their responses and all other
 * requests until the assumption is confirmed. If it never is, the work has no effect and does not continue.
 */
export class ProvisionalClient extends ApiClient {
  readonly #client: ApiClient;
  readonly #confirmed: Promise<void>;

  constructor(client: ApiClient, confirmed: Promise<void>) {
    super(client.access);
    this.#client = client;
    this.#confirmed = confirmed;
  }

  override async text(request: ApiRequest): Promise<string> {
    if ((request.method ?? 'GET') !== 'GET') await this.#confirmed;
    try {
      return await this.#client.text(request);
    } finally {
      await this.#confirmed;
    }
  }

  override async open(request: ApiRequest): ReturnType<ApiClient['open']> {
    await this.#confirmed;
    return await this.#client.open(request);
  }

  override async webSocket(request: WebSocketRequest): ReturnType<ApiClient['webSocket']> {
    await this.#confirmed;
    return await this.#client.webSocket(request);
  }

  override at(...place: Parameters<ApiClient['at']>): ApiClient {
    return new ProvisionalClient(this.#client.at(...place), this.#confirmed);
  }

  override withRetries(timing: Parameters<ApiClient['withRetries']>[0]): ApiClient {
    return new ProvisionalClient(this.#client.withRetries(timing), this.#confirmed);
  }
}
