/**
 * Recognizes a known failure in a wording that the catalog does not have. Services name one cause
 * with the same few terms, in any order, so a rule lists groups of terms and a message needs one of
 * each group. The first rule that matches wins. The terms are English.
 */

interface Rule {
  readonly id: string;
  readonly all: readonly RegExp[];
  /** Terms that point to another cause. */
  readonly unless?: RegExp;
}

/** Matches the start of a word, so that a stem covers its inflections. */
const anyOf = (stems: string): RegExp => new RegExp(`\\b(?:${stems})`);

const ABOVE =
  'exceed|too (?:many|long|large|big|much|high)|(?:greater|larger|longer|more|higher) than|over(?:flow| the| limit| quota|\\b.*limit)|above|beyond|reach|hit\\b|surpass|breach|not fit|at most|must (?:be less|have less|not be more)|violat';
const USED_UP =
  'exceed|exhaust|reach|hit\\b|insufficient|not (?:have )?enough|too low|out of|used up|deplet|no (?:\\w+ )?(?:remaining|left|available)|negative|zero\\b|empty|full\\b';
const WRONG =
  'invalid|incorrect|wrong|bad\\b|not (?:a )?(?:valid|found|set|provided|recogni|correct|configured|accepted)|no\\b|missing|required|reject|unknown|malformed|denied|fail|disabled';
const ABSENT =
  'not (?:be )?(?:found|exist|available|supported|recogni)|unknown|no such|invalid|unsupported|deprecated|decommissioned|retired|no longer|not a valid|could not find';
const CREDENTIAL =
  '(?:api|access|secret|subscription|license|security|auth\\w*|bearer|refresh|oauth2?|id|session|sas|bot) ?(?:key|token)|credential|jwt|apikey';
const PERIOD =
  'per (?:sec|min|hour|day)|(?:a|each|last|this) (?:second|minute)|rate\\b|[rt]p[smd]\\b|qps|frequen|concurrent|hourly';

const RULES: readonly Rule[] = [
  {
    id: 'credit-exhausted',
    all: [
      anyOf(
        'credits|(?:credit|account|wallet|prepaid) balance|billing (?:quota|limit)|monthly (?:usage|quota|limit|budget)|spending',
      ),
      anyOf(USED_UP),
    ],
    unless: anyOf('address|card\\b'),
  },
  {
    id: 'credit-exhausted',
    all: [
      anyOf('balance|credit'),
      anyOf('top ?up|recharge|purchase more|add (?:more )?(?:funds|credit)'),
    ],
  },
  {
    id: 'rate-limited',
    all: [anyOf('rate ?limit|throttl|slow ?down|flood (?:wait|control)')],
    unless: anyOf('rate ?limiter|config|invalid'),
  },
  {
    id: 'rate-limited',
    all: [
      anyOf('request|call|quota|token|quer|api\\b|throughput'),
      anyOf(PERIOD),
      anyOf(`limit|${ABOVE}`),
    ],
  },
  {
    id: 'rate-limited',
    all: [anyOf('too (?:many|frequent|fast|quick)'), anyOf('request|calls|attempts in|api\\b')],
    unless: anyOf('token|redirect|param|connection|item|argument'),
  },
  {
    id: 'output-limit-too-high',
    all: [anyOf('max (?:output |completion |new )?tokens'), anyOf(`must be|range|${ABOVE}`)],
    unless: anyOf('context|input|prompt|messages'),
  },
  {
    id: 'context-too-long',
    all: [
      anyOf('context (?:length|window|size|limit)|max model len|sequence length|n ctx|token limit'),
      anyOf(`max|limit|only|full|${ABOVE}`),
    ],
  },
  {
    id: 'context-too-long',
    all: [
      anyOf('prompt|input|messages?\\b|context|conversation|model'),
      anyOf('tokens\\b|token count'),
      anyOf(ABOVE),
    ],
  },
  {
    id: 'credential-expired',
    all: [
      anyOf(`token\\b|password|login|authori[sz]ation|authentication|${CREDENTIAL}`),
      anyOf('expire[ds]|revoked|no longer valid'),
    ],
    unless: anyOf('certificate|link|coupon|invit|reset|csrf|page|lock|cursor'),
  },
  {
    id: 'credential-rejected',
    all: [anyOf(CREDENTIAL), anyOf(WRONG)],
    unless: anyOf('permission|scope|csrf'),
  },
  {
    id: 'credential-rejected',
    all: [
      anyOf('authenticat|unauthori[sz]ed'),
      anyOf('fail|invalid|required|not\\b|error|unable|must'),
    ],
    unless: anyOf('permission|scope|role'),
  },
  {
    id: 'permission-missing',
    all: [
      anyOf('permissions?\\b|privilege|scopes?\\b'),
      anyOf('insufficient|missing|lack|denied|not have|not (?:enough|sufficient|granted)'),
      anyOf('token|key|app|account|role|user|caller|client|access'),
    ],
    unless: anyOf('file|director|folder|mkdir|open\\b'),
  },
  {
    id: 'model-unknown',
    all: [anyOf('model\\b'), anyOf(ABSENT)],
    unless: anyOf(
      'param|tool|image|schema|field|role|response|answer|data model|sequelize|mongoose|prisma|support',
    ),
  },
  {
    id: 'content-filtered',
    all: [
      anyOf('content|prompt|input|output|response|message|image|text|candidate'),
      anyOf('safety|moderation|usage polic|responsible ai|harmful|nsfw|inappropriate'),
      anyOf('block|flag|violat|reject|filter|detect|contain'),
    ],
  },
  {
    id: 'connections-exhausted',
    all: [
      anyOf('connection'),
      anyOf('pool|slots|max\\w* (?:user |number of )?connections'),
      anyOf(`time[d ]*out|${USED_UP}`),
    ],
  },
  {
    id: 'service-overloaded',
    all: [
      anyOf('server|service|system|model|engine|api\\b|try again'),
      anyOf(
        'overload|(?:over|at) capacity|high (?:demand|load|traffic)|busy|temporarily unavailable|(?:under|for) maintenance',
      ),
    ],
  },
  {
    id: 'duplicate-key',
    all: [
      anyOf('unique (?:key |index|constraint|violation)|duplicate (?:key|entry)|primary key'),
      anyOf('violat|duplicate|already exist|fail|conflict'),
    ],
  },
  {
    id: 'request-too-large',
    all: [
      anyOf('(?:request|payload|body) (?:body |payload )?(?:size|length|is|too|exceed)'),
      anyOf('size|bytes|large|big|[kmg]i?b\\b'),
      anyOf(ABOVE),
    ],
  },
];

/** Splits identifiers such as `ExpiredTokenException` and `rate_limited` into words. */
const wordsOf = (text: string): string =>
  text
    .replace(/(?<=\p{Ll})(?=\p{Lu})/gu, ' ')
    .replace(/n['’]t\b/g, ' not')
    .replace(/[_-]/g, ' ')
    .toLowerCase();

/** Returns the ID of a catalog entry. */
export function entryByTerms(text: string): string | undefined {
  const words = wordsOf(text);
  return RULES.find(
    ({ all, unless }) => all.every((terms) => terms.test(words)) && !unless?.test(words),
  )?.id;
}
