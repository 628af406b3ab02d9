/** Decides for which region, and at which host, the requests to a bucket are signed. */

/** Where a bucket is. Without a region, the signer assumes us-east-1. */
export interface BucketPlace {
  readonly origin: string;
  readonly region: string | undefined;
}

const AMAZON = /\.amazonaws\.com(\.cn)?$/;
const AMAZON_REGION = /[.-]([a-z]{2,4}(?:-gov|-iso[a-z]?)?-[a-z]+-\d+)\.(?:vpce\.)?amazonaws\./;
/** Captures the variant of a public endpoint, which another region has too. */
const AMAZON_PUBLIC =
  /^(s3(?:-fips)?(?:\.dualstack)?)(?:[.-][a-z0-9-]+)?\.amazonaws\.com(?:\.cn)?$/;
const REGION = /^[\w-]{1,64}$/;

function regionOfHost(hostname: string): string | undefined {
  if (AMAZON.test(hostname)) return AMAZON_REGION.exec(hostname)?.[1] ?? 'us-east-1';
  if (hostname.endsWith('.r2.cloudflarestorage.com')) return 'auto';
  return /^s3\.([\w-]+)\.(?:backblazeb2|wasabisys)\.com$/.exec(hostname)?.[1];
}

/** AWS_REGION is often that of the machine and not of the bucket, so it counts only if the host implies none. */
export const firstPlace = ({ origin, hostname }: URL, env: NodeJS.ProcessEnv): BucketPlace => ({
  origin,
  region: regionOfHost(hostname) ?? (env.AWS_REGION || undefined),
});

/**
 * Returns the place that an error response names, or undefined if it names none or the same. The host changes only
 * between Amazon's public endpoints, so a server cannot have requests sent to a host of its choice.
 */
export function correctedPlace(
  place: BucketPlace,
  { regionHeader, body }: { readonly regionHeader: string | undefined; readonly body: string },
): BucketPlace | undefined {
  const region =
    /<Region>([^<]+)<\/Region>/.exec(body)?.[1] ??
    regionHeader ??
    /region .* is wrong; expecting (?:'|&#39;|&apos;)([\w-]+)/.exec(body)?.[1] ??
    AMAZON_REGION.exec(/<Endpoint>([^<]+)/.exec(body)?.[1] ?? '')?.[1];
  if (region === undefined || region === place.region || !REGION.test(region)) return undefined;
  const url = new URL(place.origin);
  const [, variant] = AMAZON_PUBLIC.exec(url.hostname) ?? [];
  if (variant) url.hostname = `${variant}.${region}${AMAZON.exec(url.hostname)?.[0]}`;
  return { origin: url.origin, region };
}
