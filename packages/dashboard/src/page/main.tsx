import { createRoot } from 'react-dom/client';
import { App } from './shell/app.tsx';
import { ErrorBoundary } from './shell/error-boundary.tsx';

const page = document.getElementById('page');
if (page === null) throw new Error('the document has no #page element');

const render = (): void =>
  createRoot(page).render(
    <ErrorBoundary what="the dashboard">
      <App />
    </ErrorBoundary>,
  );

// `@berth/api` uses Temporal, which the browsers of October 2025 lack.
if ('Temporal' in globalThis) render();
else
  import('temporal-polyfill/global').then(render, ({ message }: Error) =>
    page.querySelector('[role="status"]')?.replaceChildren(`The dashboard could not be loaded. ${message}`),
  );
