/** The front door: HTTP for programs of others, and the keys that open it. */
export { API_KEYS_FILE, type ApiKey, ApiKeys, ROLES } from './api-keys.ts';
export { type HttpServer, type HttpTls, startHttpServer } from './server.ts';
