/** `@aws-sdk/client-s3`: upload, retry, download with checksum, paging, error */
import { paginateListObjectsV2, S3 } from '@aws-sdk/client-s3';
import { awsOptions, bytes, script, text } from '../script.js';

export default async ({ base }) => {
  const page = (key, more = '') =>
    text(
      'application/xml',
      `<ListBucketResult><Contents><Key>${key}</Key></Contents>${more}</ListBucketResult>`,
    );
  const error = (code, status) =>
    text('application/xml', `<Error><Code>${code}</Code></Error>`, { status });
  await script(
    base,
    error('SlowDown', 503),
    { headers: { etag: '"1"' } },
    text('text/plain', 'abc', { headers: { 'x-amz-checksum-crc32': 'NSRBwg==' } }),
    page('a&amp;b', '<NextContinuationToken>2</NextContinuationToken>'),
    page('c'),
    error('NoSuchKey', 404),
  );
  const client = new S3({ ...awsOptions(base), forcePathStyle: true });
  const object = { Bucket: 'bucket', Key: 'a ü.bin' };
  return [
    (await client.putObject({ ...object, Body: bytes() })).ETag,
    await (await client.getObject(object)).Body.transformToString(),
    await Array.fromAsync(
      paginateListObjectsV2({ client }, { Bucket: 'bucket' }),
      ({ Contents }) => Contents,
    ),
    await client.getObject(object).catch(({ name }) => name),
  ];
};
