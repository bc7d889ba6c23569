import type { ImageInspection, InspectedImage } from '@berth/api';
import { ApiClient, type ApiRequest } from '../src/client/api-client.ts';

/** Responds in place of the agent of node n1, on which every pod appears to run. */
export class ClientWithImages extends ApiClient {
  readonly images: Map<string, InspectedImage> = new Map();
  readonly inspections: ImageInspection[] = [];

  override withRetries(): ApiClient {
    return this;
  }

  override async text(wanted: ApiRequest): Promise<string> {
    if (wanted.path.endsWith('/nodeimages'))
      return JSON.stringify({ items: [{ name: 'n1', address: '', ready: true, schedulable: true }] });
    if (wanted.path.endsWith('/nodeimages/n1/inspect')) {
      const inspection = wanted.body as ImageInspection;
      this.inspections.push(inspection);
      return JSON.stringify(this.images.get(inspection.name) ?? { id: inspection.name, digests: [], volumes: [] });
    }
    const text = await super.text(wanted);
    return wanted.path.endsWith('/pods') ? text.replaceAll('"containers":', '"nodeName":"n1","containers":') : text;
  }
}
