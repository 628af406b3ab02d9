/**
 * Attributes that usually have one value at a time, such as a person's employer. They connect facts
 * that share no word: "works at Initech" and "started a job at Globex". The words are English.
 */
import { stemsOf } from './words.ts';

export interface Attribute {
  /** The stems with which a question asks for the attribute. */
  readonly asks: ReadonlySet<string>;
  /** The stems with which a fact states it. They include `asks`. */
  readonly states: ReadonlySet<string>;
  /** The same words, as the text of a keyword search. */
  readonly words: string;
}

/** Each key lists the words that ask, and its value the further words that state. */
const WORDS: Readonly<Record<string, string>> = {
  'work job employer employed occupation profession career role title position':
    'hired joined promoted promotion retired resigned fired laid quit offer freelance unemployed intern engineer developer manager director teacher nurse',
  'live home city town reside residence address based':
    'moved moving relocated settled emigrated lease flat apartment house rent place',
  'car drive vehicle':
    'van truck suv toyota honda ford tesla bmw audi mercedes subaru volvo volkswagen nissan kia hyundai mazda fiat renault',
  'commute travel': 'bus train tram subway metro cycle cycling bike walk drive',
  'married single relationship partner dating girlfriend boyfriend wife husband spouse engaged':
    'divorced separated split breakup wedding couple widowed fiance fiancee',
  'diet eat food meal vegetarian vegan':
    'eating pescatarian keto meat fish chicken beef lamb pork gluten dairy',
  drink: 'coffee tea espresso latte decaf matcha juice beer wine alcohol sober',
  'smoke smoker': 'smoking cigarette vape nicotine',
  'manager boss supervisor lead leads head ceo owner charge':
    'report led manage chief executive appointed succeeded',
  'study school university college degree major student':
    'studying enrolled graduated attend academy transferred',
  'phone smartphone': 'mobile iphone android pixel galaxy samsung',
  'laptop computer': 'macbook thinkpad dell chromebook pc',
  'os system': 'windows linux macos ubuntu debian fedora',
  'editor ide': 'vim neovim emacs vscode intellij code',
  database: 'postgres postgresql mysql mariadb sqlite mongodb redis oracle dynamodb',
  'hosted hosting cloud': 'aws azure gcp heroku vercel',
  'language speak':
    'english spanish french german italian portuguese japanese chinese mandarin python java javascript typescript rust',
  'doctor dentist physician gp': 'dr',
  bank: 'account',
  'insurer insurance insure': 'policy',
  'pay payment': 'paid card cash cheque transfer debit invoice paypal',
  'salary earn income wage': 'raise pay paid',
  'price cost fee': 'charge cheaper',
  'plan subscription tier': 'subscribe upgraded downgraded premium enterprise',
  'status state':
    'open closed resolved fixed done finished completed pending blocked approved rejected shipped delivered reopened',
  'age old': 'turned birthday',
  'weigh weight': 'kg kilo lb',
  'name surname called': 'renamed',
  'colour color': 'red orange yellow green blue purple pink black white grey gray brown',
  'sport exercise': 'running swim cycling gym train yoga tennis golf football soccer climbing',
  instrument: 'guitar piano violin viola cello drums flute',
  pet: 'dog puppy cat kitten',
  'children kids pregnant': 'child baby born birth son daughter',
  'support fan': 'supporter',
  'allergic allergy': 'intolerant',
};

const ATTRIBUTES: readonly Attribute[] = Object.entries(WORDS).map(([asking, stating]) => {
  const words = `${asking} ${stating}`;
  return { asks: stemsOf(asking), states: stemsOf(words), words };
});

/** Returns the attributes that these stems of a question ask for. */
export const attributesAskedBy = (stems: ReadonlySet<string>): readonly Attribute[] =>
  ATTRIBUTES.filter(({ asks }) => !asks.isDisjointFrom(stems));
