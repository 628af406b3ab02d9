/** `graphql-request`: query, error */
import { GraphQLClient } from 'graphql-request';
import { apiKey, json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, json({ data: { a: 1 } }), json({ errors: [{ message: 'No' }] }));
  const client = new GraphQLClient(base, { headers: { authorization: apiKey } });
  return [
    await client.request('query A($id: ID) { a(id: $id) }', { id: 'ü' }),
    await client.request('{ b }').catch(({ response }) => response.errors),
  ];
};
