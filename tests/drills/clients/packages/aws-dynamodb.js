/** `@aws-sdk/client-dynamodb`: binary item, retry, paging */
import { DynamoDB, paginateScan } from '@aws-sdk/client-dynamodb';
import { awsOptions, bytes, json, script } from '../script.js';

export default async ({ base }) => {
  const key = { id: { S: 'ü' } };
  await script(
    base,
    json({ __type: 'ThrottlingException' }, { status: 400 }),
    json({}),
    json({ Items: [key], LastEvaluatedKey: key }),
    json({ Items: [] }),
  );
  const client = new DynamoDB(awsOptions(base));
  return [
    (await client.putItem({ TableName: 't', Item: { ...key, data: { B: bytes() } } })).$metadata
      .attempts,
    await Array.fromAsync(paginateScan({ client }, { TableName: 't' }), ({ Items }) => Items),
  ];
};
