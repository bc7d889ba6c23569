import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import type { AnswerBody } from '../../../../test/support/control-plane/running-server.ts';

export interface PageResponse {
  readonly code: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
  readonly body: AnswerBody;
}

/** A minimal browser: it keeps a cookie and sends the origin headers with every request. */
export class PlainBrowser {
  cookie = '';

  /** Sends a same-origin request from the page at `url`. `headers` override the defaults. */
  async ask(
    url: string,
    path: string,
    { body, headers = {}, method = 'GET' }: { method?: string; body?: unknown; headers?: Record<string, string> } = {},
  ): Promise<PageResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<PageResponse>();
    const own = {
      'sec-fetch-site': 'same-origin',
      'sec-fetch-mode': 'cors',
      ...(method === 'GET' ? {} : { origin: url }),
    };
    const type = body === undefined ? {} : { 'content-type': 'application/json' };
    const cookie = this.cookie === '' ? {} : { cookie: this.cookie };
    const options = {
      agent: false,
      method,
      rejectUnauthorized: false,
      headers: { ...own, ...type, ...cookie, ...headers },
    };
    request(url + path, options, (response) => {
      text(response).then((said) => {
        for (const set of response.headers['set-cookie'] ?? []) this.cookie = set.split(';')[0] ?? '';
        if (this.cookie.endsWith('=')) this.cookie = '';
        const isJson = said.startsWith('{');
        resolve({
          code: response.statusCode ?? 0,
          headers: response.headers,
          text: said,
          body: (isJson ? JSON.parse(said) : {}) as AnswerBody,
        });
      }, reject);
    })
      .on('error', reject)
      .end(body === undefined ? undefined : JSON.stringify(body));
    return await promise;
  }
}
