import { createRoot } from 'react-dom/client';
import { App } from './shell/app.tsx';
import { ErrorBoundary } from './shell/error-boundary.tsx';

const page = document.getElementById('page');
if (page === null) throw new Error('the document has no #page element');
createRoot(page).render(
  <ErrorBoundary what="the dashboard">
    <App />
  </ErrorBoundary>,
);
