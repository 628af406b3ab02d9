import { expect, it } from 'vitest';
import { S3Client } from '../../../host/index.ts';
import { correctedPlace, firstPlace } from '../../../host/s3-region.ts';
import { startS3Mock } from '../../support/s3-mock.ts';

const ENV = { AWS_REGION: 'us-west-2' };
const placeOf = (host: string) => firstPlace(new URL(`https://${host}`), ENV);

it.each([
  ['s3.eu-central-1.amazonaws.com', 'eu-central-1'],
  ['s3-eu-west-1.amazonaws.com', 'eu-west-1'],
  ['s3-fips.dualstack.us-gov-east-1.amazonaws.com', 'us-gov-east-1'],
  ['bucket.vpce-1a-b.s3.ap-south-1.vpce.amazonaws.com', 'ap-south-1'],
  ['s3.amazonaws.com', 'us-east-1'],
  ['account.r2.cloudflarestorage.com', 'auto'],
  ['s3.eu-central-003.backblazeb2.com', 'eu-central-003'],
  ['storage.example', 'us-west-2'],
])('a request to %s is signed for %s', (host, region) => {
  expect(placeOf(host).region).toBe(region);
});

it.each([
  ['s3.amazonaws.com', 'eu-west-1', 's3.eu-west-1.amazonaws.com'],
  [
    's3-fips.dualstack.us-east-1.amazonaws.com',
    'us-east-2',
    's3-fips.dualstack.us-east-2.amazonaws.com',
  ],
  ['s3.cn-north-1.amazonaws.com.cn', 'cn-northwest-1', 's3.cn-northwest-1.amazonaws.com.cn'],
  ['storage.example', 'eu-west-1', 'storage.example'],
  ['s3.amazonaws.com', 'other.example/', undefined],
])('after %s has named the region %s, the host is %s', (host, regionHeader, next) => {
  expect(correctedPlace(placeOf(host), { regionHeader, body: '' })?.origin).toBe(
    next && `https://${next}`,
  );
});

it.each([
  ['a header', 301, { 'x-amz-bucket-region': 'eu-west-1' }, ''],
  ['an element', 400, {}, '<Region>eu-west-1</Region>'],
  [
    'a message',
    400,
    {},
    "<Message>the region 'us-west-2' is wrong; expecting 'eu-west-1'</Message>",
  ],
])('the client adopts the region that a server names in %s', async (_, status, headers, detail) => {
  const signed: string[] = [];
  const s3 = await startS3Mock((request, response) => {
    signed.push(request.headers.authorization.split('/')[2]);
    return (
      signed.at(-1) !== 'eu-west-1' &&
      response.writeHead(status, headers).end(`<Error>${detail}</Error>`)
    );
  });
  const client = new S3Client(s3.address, ENV);
  const { signal } = new AbortController();
  await client.put('a/1', Buffer.from('content'), signal);
  expect(await client.list('a', signal)).toEqual(['a/1']);
  expect(signed).toEqual(['us-west-2', 'eu-west-1', 'eu-west-1']);
});
