/** Differences from the first release that the guards find and that break no working program. Nothing may be added for a later release. */

/** Each pattern is matched against the lines that a guard reports. */
export const ACCEPTED: Readonly<Record<string, readonly RegExp[]>> = {
  '10e3ca1': [
    // The release refused these values too, or could never match them, but after parsing the command line.
    /^skein (up|node|doctor) --cluster refuses 99\.5 1\.\.100 2027-01-31T12:00 zone=a a,b folder\/file\.yaml nats:\S+$/,
    /^skein node --label refuses (?!.*zone=a)/,
    /^skein runs --limit refuses 0 5000 65535 65536 99\.5$/,
    /^skein validate --dead-letters refuses 99\.5$/,
    /^ClusterFileSchema\/groups\[\]\/labels: maxProperties changed from none to 32$/,
    /^PlanSchema\/steps\[\]\/place\/labels\/\*: the pattern changed$/,
    // A host that is empty or a URL never granted anything.
    /^(Ceiling|Manifest|Plan)Schema\/\w+\/http\/hosts\[\]: (the pattern changed|minLength changed from none to 1|maxLength changed from none to 300)$/,
    // A name has one line of at most 4,096 characters, and there are at most 1,000.
    /^ClusterFileSchema\/groups\[\]\/limits\/(policy|effects|secrets|jitless\[\]): the pattern changed$/,
    /^ClusterFileSchema\/groups\[\]\/limits\/jitless: maxItems changed from none to 1000$/,
    // These members became optional in 7ea7b46b, for cases that the first release did not have.
    /^skein value planFor\(\)\.value\.steps<0>\.verify\.(replicas|quorum) was number and is undefined$/,
    /\.error\.details\.(service was removed|limit was number and is undefined)$/,
    // Virtual actors never call `room`, so an earlier implementation of the shared state still runs.
    /\.openState\(\)<0>\.value\.room is now required$/,
  ],
};

export const withoutAccepted = (release: string, breaks: readonly string[]): readonly string[] =>
  breaks.filter((line) => !ACCEPTED[release]?.some((pattern) => pattern.test(line)));
