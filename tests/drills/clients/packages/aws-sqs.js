/** `@aws-sdk/client-sqs`: send with checksum, long poll */
import { SQS } from '@aws-sdk/client-sqs';
import { awsOptions, json, script, slow } from '../script.js';

export default async ({ base }) => {
  const md5 = '900150983cd24fb0d6963f7d28e17f72';
  await script(
    base,
    json({ MessageId: '1', MD5OfMessageBody: md5 }),
    slow(json({ Messages: [{ Body: 'abc', MD5OfBody: md5 }] })),
  );
  const client = new SQS(awsOptions(base));
  const QueueUrl = `${base}/1/queue`;
  return [
    (await client.sendMessage({ QueueUrl, MessageBody: 'abc' })).MessageId,
    (await client.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 })).Messages,
  ];
};
