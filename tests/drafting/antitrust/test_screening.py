"""Antitrust screening of typical sentences by members and staff, and of the built-in letter text."""

from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.drafting.antitrust.screening import AntitrustConcern, finding_from_json, screen_text
from portal.drafting.composition import brief as briefs
from portal.drafting.composition.clauses import load_builtin_clauses
from portal.drafting.composition.composer import compose_draft
from portal.rehearsal import inputs
from tests.support.scenario import EXAMPLE

FLAGGED = {
    "en": """
prices: We should all ask for the same rate.
prices: Could we agree on a minimum fee before we answer them?
prices: I suggest a uniform royalty of five per cent for every catalogue.
prices: Nobody should license below 3 % of revenue.
prices: Let us set our licence fees together this time.
prices: Everyone should demand at least $2 million for a back catalogue.
prices: A common price floor would protect the smaller labels.
prices: We need to coordinate the rates we quote to the Company.
terms: The members should offer them identical terms.
terms: Let's all use the same licence agreement.
terms: We propose to agree on licence terms among ourselves first.
terms: Every member should insist on a most-favoured customer clause.
boycott: We call on all members to boycott the service.
exchange: What royalty does everyone else get?
boycott: All of us should cancel our subscriptions with them.
boycott: Put the Company on a blacklist until it pays.
boycott: No member may advertise on their platform any more.
refusal: None of us will license.
refusal: none of us *will* license anything to them
refusal: If we all refuse to license, they have to stop.
refusal: The members will not license their works to the Company.
refusal: We have agreed not to negotiate with them on our own.
refusal: Nobody signs a licence until everyone is satisfied.
refusal: We refuse their offer as a group.
refusal: Please, no side deals with the Company.
refusal: A joint refusal would be the strongest signal.
sharing: You take Europe and we take Asia.
sharing: We could divide the licensing territories between us.
sharing: Let us stay away from each other's licensees.
exchange: Could everybody share their current licence fees with the group?
exchange: What do you charge for training rights?
exchange: We license our catalogue at 4 % of net revenue.
exchange: Our usual rate is two euros a minute.
exchange: We are already in talks with the Company about a licence.
prices: I think we need a common position on what to charge.
refusal: If one of us gives in, the rest of us lose, so nobody gives in.
refusal: Let's keep our catalogues away from them until they pay everyone.
refusal: We should all say no.
prices: I'd suggest that everyone quotes 5 %.
exchange: Can we find out what the other studios are getting?
prices: No one should accept less than a million.
refusal: Let us all withhold our works.
prices: The association should set the tariff for all members.
refusal: Members should not deal with this company separately.
prices: We should negotiate the price as a group.
exchange: Our company got 300,000 dollars from their competitor.
refusal: Please do not license before the others do.
refusal: We should refuse to supply them with our films.
prices: They should have to pay all of us the same.
boycott: We should punish companies that use this service.
refusal: Our company will not grant a licence at any price.
boycott: We propose a joint boycott.
boycott: Let's stop selling to them.
sharing: We could leave the games companies to you and take the publishers ourselves.
""",
    "ja": """
prices: 会員全体で一律の料率を求めましょう。
prices: 使用料の下限を決めておくべきです。
prices: 各社のライセンス料をそろえてはどうでしょうか。
prices: 売上の3％未満では許諾しないことにしたい。
prices: 最低価格を設定することを提案します。
prices: ロイヤルティについて事前に申し合わせておきたいと思います。
terms: 許諾条件を統一したほうが交渉しやすいと思います。
terms: 全社が同じ条件で契約すべきです。
terms: 共通の契約書を使いましょう。
terms: 足並みをそろえて対応すべきです。
terms: 抜け駆けは認めないでいただきたい。
boycott: この会社との取引を一斉に停止すべきです。
boycott: 同社のサービスをボイコットしましょう。
boycott: 会員各社で広告の出稿を取りやめるべきです。
boycott: この会社を市場から締め出したい。
refusal: 共同で許諾を拒否する。
refusal: 当社としては、全社で一致して許諾を拒否することを提案します。
refusal: どの会員もライセンスに応じないことを確認したい。
refusal: 許諾しないことで合意してはどうでしょうか。
refusal: 全社が納得するまで契約しないようにしましょう。
refusal: 他社が応じない限り、当社も許諾しません。
sharing: 担当する市場を各社で分けませんか。
sharing: お互いの取引先には声をかけないようにしましょう。
exchange: 各社の現在の使用料を教えてください。
exchange: 皆様はいくらで許諾されていますか。
exchange: 当社は1作品50万円で契約しました。
exchange: 弊社は現在、同社と交渉中です。
prices: どの会社も5％より安く許諾すべきではない。
refusal: 業界全体で許諾を見合わせませんか。
prices: みんなで値段を決めましょう。
prices: 各社バラバラに交渉せず、料率は協会で決めてほしい。
exchange: 他社の契約金額を知りたいです。
refusal: 一社でも応じると困るので、全社で断りましょう。
exchange: 貴社はいくらで契約しましたか。
terms: 同業他社と条件を合わせたい。
refusal: 当社は許諾するつもりはありません。皆様も同じようにしてください。
prices: 許諾料は最低でも1億円とすべきです。
refusal: この会社とは取引しないようにしましょう。
sharing: アジアは当社、欧州は貴社が担当しましょう。
refusal: 会員は同社に対して許諾を行わない。
refusal: 会員は、全員、許諾を与えないものとする。
""",
}
HARMLESS = {
    "en": """
Whether, to whom and on what terms a work is licensed is decided by each Member for itself.
Each member decides for itself whether it grants a licence.
None of the Members was asked for permission before the Service was released, and none has given it.
They have not authorised it to negotiate, to settle or to bring proceedings in the name of any of them.
Nothing in this letter is a permission or a waiver.
The Association is ready to put the Company in touch with the Members concerned.
That the Company refrain from using the works of the Members for machine learning without prior permission.
That it state in writing whether works of the Members were used for training.
Please replace “may” by “can” in the second paragraph.
The clip has the same frame rate as our series.
The prompt was entered under the same conditions three times.
Our title is misspelled in the English text.
We cannot approve this paragraph before our board has met.
The terms of use of the service changed on 2 October.
The same term should be used throughout the letter.
All members should read the Japanese text once more.
We would like to see the deadline moved by a week.
This sentence is too long for a minister.
The letter does not call for a boycott.
A commercial service takes the place of licensed uses.
We are not sure that Article 21 is the right provision.
Could the letter name our streaming service as well?
Does the law of Japan apply to a server in the United States?
Our counsel asks for a footnote with the source.
The Company offers the Service at a monthly price of 20 dollars.
We will not be able to comment before Friday.
Please do not name our company in the public edition.
All of us saw the same outputs.
The Company should disclose the sources of its training data.
We support the proposal of the Association.
The number of members is computed when the letter is issued.
The Company should pay for the experts' report.
The Members reserve all rights and remedies.
That the Company enter into negotiations in good faith with each Member that asks for it.
That the Company pay appropriate remuneration for past use to each rightholder.
The Members are ready to discuss licences individually.
We suggest to add a sentence on licensing.
Each company will negotiate its own licence.
The deadline in the second demand should be the same in both languages.
The same contract number appears twice in the exhibit list.
A licence would have been required before the training.
The market for licensed anime is harmed by this service.
The output competes with our works in the same market.
Our customers were misled by the clips.
Please share your comments on the draft by Friday.
Could everyone share their list of works by Monday?
We will send our works list tomorrow.
The company has licensed music from others but not films.
We cannot sign before the shareholders' meeting.
We will not sign off before the exhibit is corrected.
Members will not be named without their consent.
We would not use the word theft.
Nobody will understand this sentence.
We must not use the word "steal".
No member should be named in this paragraph.
Nobody can use this clause without a source.
We should not work with two versions of the text.
The fee for the translation is paid by the association.
Please split the customer notice into two sentences.
The association does not negotiate terms for its members.
Our members employ thousands of people and export most of what they make.
We urge you to stop selling copies of our members’ works.
We represent more than 2 million workers.
We ask the Government to set lower tariffs on steel.
Importers should keep most-favoured-nation treatment.
Small firms cannot compete on the same terms as the platforms.
The energy price cap should be extended to small businesses.
We will not be able to sell abroad without these certificates.
The rule would split the single market.
Our margins are already thin.
Together we reject this proposal.
We are in talks with the Ministry about the timetable.
The standard rate of tax should not apply to books.
We ask that you commit not to sell the data.
""",
    "ja": """
なお、著作物の利用を許諾するか否か、また、その相手方および条件は、各会員がそれぞれ独自に判断するものです。
本サービスの提供開始に先立って許諾を求められた会員はなく、許諾を与えた会員もありません。
第2段落の「できる」を「し得る」に改めてください。
当社の作品名の表記が誤っています。
取締役会の承認を得るまで、この段落には同意できません。
同じ条件で3回入力したところ、同様の動画が出力されました。
会員の著作物を機械学習に利用しないことを求めます。
個々の会員の名において交渉、和解または訴えの提起を行う権限を有するものではありません。
期限を1週間延ばしていただけますか。
英語版と日本語版で意味が異なるようです。
各社の承認は金曜日までにお願いします。
この文は長すぎるので、二つに分けてください。
公開版では当社の名称を出さないでください。
著作権法第21条の引用を確認してください。
本書はボイコットを呼びかけるものではありません。
同社は月額20ドルで本サービスを提供しています。
他の会員と同じ意見です。
全員で内容を確認しました。
当社の法務部門で検討中です。
許諾を要する利用については、利用に先立って許諾を得る必要があります。
利用規約は10月2日に変更されました。
要望事項の順序を入れ替えることを提案します。
学習に用いられたデータの取得元を開示するよう求めるべきです。
会員はそれぞれ個別に許諾の条件を交渉します。
許諾を得るための協議に応じること。
当社の作品は2作品が該当します。
当社は10月3日に確認しました。
各社の作品名を一覧にしてください。
各社が個別に判断することを明記してください。
全社が承認するまで送付しないでください。
同じ表現を使ってください。
当社の売上への影響を書き加えてください。
本サービスは作品の市場を奪うものです。
正当な対価が支払われるべきです。
会員の作品を学習に利用しないこと、および利用状況を開示すること。
当社では契約書を確認中です。
公正な対価の還元を求めます。
利用者が価格を比較できるサービスです。
全員で文面を統一しましょう。
用語を統一してください。
電気料金の値上げは中小企業の経営を圧迫しています。
私たちは、貴社が本サービスの提供を停止するよう求めます。
各社の売上は前年より30%減少しました。
国と地域の役割分担を明確にしてください。
諸外国と足並みをそろえた制度を求めます。
海外の事業者と同じ条件で競争できる環境が必要です。
""",
}


def list_samples(table):
    return [(language, line) for language, lines in table.items() for line in lines.strip().splitlines()]


def test_screening_samples_have_at_least_forty_sentences_each():
    assert len(list_samples(FLAGGED)) >= 40
    assert len(list_samples(HARMLESS)) >= 40


@pytest.mark.parametrize(("language", "line"), list_samples(FLAGGED))
def test_anticompetitive_sentence_is_flagged_with_its_concern(language, line):
    concern, _, text = line.partition(": ")
    findings = screen_text(text, language)
    assert AntitrustConcern(concern) in {item for finding in findings for item in finding.concerns}, findings
    assert all(text[item.start : item.end].strip() for item in findings)


@pytest.mark.parametrize(("language", "text"), list_samples(HARMLESS))
def test_harmless_sentence_is_not_flagged(language, text):
    assert [text[finding.start : finding.end] for finding in screen_text(text, language)] == []


@pytest.mark.parametrize("clause", load_builtin_clauses(), ids=lambda clause: clause.id)
def test_builtin_clause_is_not_flagged(clause):
    assert {language: screen_text(text, language) for language, text in clause.text.items()} == dict.fromkeys(
        clause.text, ()
    )


def test_example_letter_is_not_flagged():
    brief = briefs.brief_from_toml(EXAMPLE.encode())
    document = compose_draft(
        brief, {"en": "Fictional Content Association", "ja": "架空協会"}, on=date(2026, 11, 21)
    ).document
    for language, sections in document.sections.items():
        for text in (block.text for section in sections for block in section.blocks):
            assert [text[finding.start : finding.end] for finding in screen_text(text, language)] == []


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Dear all, we should ask for the *same* rate, please.", "we should ask for the *same* rate"),
        ("So: none of us\nwill  license.", "none of us\nwill  license"),
        ("NONE OF US WILL LICENSE", "NONE OF US WILL LICENSE"),
        ("no side\u200b deals", "side\u200b deals"),
        ("一律の\n料率とする。", "一律の\n料率"),
        ("会員の方へ。ﾎﾞｲｺｯﾄしましょう", "ﾎﾞｲｺｯﾄ"),
    ],
)
def test_flagged_span_is_located_despite_markup_case_and_spacing(text, expected):
    (finding,) = screen_text(text, "en")
    assert text[finding.start : finding.end] == expected
    assert finding_from_json(finding.as_json()) == finding


@pytest.mark.variation
@given(
    st.text(alphabet="we all 一律の料率ﾎﾞｲ*\n3%license boycott.", max_size=60), st.sampled_from(["en", "ja"])
)
def test_screening_findings_are_ordered_and_do_not_overlap(text, language):
    findings = screen_text(text, language)
    ends = [0, *(finding.end for finding in findings)]
    assert all(
        end <= finding.start < finding.end <= len(text) for end, finding in zip(ends, findings, strict=False)
    )


def test_demo_joint_letter_is_not_flagged():
    assert screen_text((inputs.EXAMPLE / "joint-letter.md").read_text(encoding="utf-8"), "en") == ()
