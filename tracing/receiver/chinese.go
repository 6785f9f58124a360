package receiver

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// Chinese has no spaces or capital letters that would set a name apart, so this file finds names by their position in a clause. In
// 商品华为手机库存不足, the name is between a noun that introduces one (商品) and the complaint (不足), and is followed by a
// common term (库存). Text in any other position is kept, because it may distinguish two errors.

const (
	goodsNouns = `商品|产品|货品|赠品|菜品|药品|图书|课程|套餐|物料`
	// namedNouns are the things that have names.
	namedNouns = goodsNouns + `|用户|会员|客户|顾客|买家|卖家|员工|司机|骑手|乘客|[收发寄][件货款]人|联系人|店铺|门店|商家|商户|供应商|品牌|` +
		`仓库|优惠券|活动|城市|地区|省份|地址|快递公司|物流公司|承运商|酒店|影片|部门|租户`
	// objectNouns introduce a value only after the complaint, as in 不支持的支付方式微信.
	objectNouns = `方式|类型|渠道|币种|分类|[送货][到至往]|发往`
	// terms are the common words around a name, which describe the problem with the named thing.
	terms = `库存|余额|积分|额度|价格|售价|金额|数量|重量|状态|信息|数据|记录|配置|规格|属性|名称|编[号码]|账[户号]|密码|权限|等级|资格|` +
		`手机号码?|邮箱|昵称|头像|身份证?|实名|银行卡|钱包|购物车|订单|运费|模板|图片|详情|分类|类型|规则|名额|次数|时间|有效期|门槛|` +
		`容量|营业|资质|保证金|佣金|成长值|令牌|签名|证书|角色|标签|格式|参数|范围|可用|可售|剩余|实际|当前|默认|秒杀|收货|发货|配送|` +
		`购买|下单|支付|付款|退款|扣款|扣减|扣除|增加|锁定|冻结|解锁|释放|回滚|预占|抵扣|查询|获取|创建|新增|保存|更新|修改|删除|同步|` +
		`校验|验证|认证|审核|登录|注册|绑定|领取|发放|使用|核销|结算|计算|解析|通知|发送|调用|处理|出库|入库|上架|取消|对应|所在|[中下]的|的|在`
	// complaints start the part of a clause that describes the problem. Most have two characters, because 不 and 无 also occur in names.
	complaints = `不(?:足|够|存在|在|可|能|支持|正确|匹配|合法|一致|允许|满足|符|属于|适用|是|对|得|通过|完整)|[找查]不到|已|尚未|未[^来]|没有|` +
		`暂[不无未时停]|无(?:法|效|权|货|库存|可用)|失败|错误|异常|有误|非法|超[时过出限卖]|缺[货少失]|售[罄完]|卖完|停[售用业]|下架|过期|失效|为空|` +
		`被(?:冻结|禁用|锁定|删除|占用|拒绝)|正在|[低高大小少]于|[仅只]剩|限购|必须|重复|冲突`
)

var (
	namedNoun     = regexp.MustCompile(namedNouns)
	nounOfObject  = regexp.MustCompile(namedNouns + `|` + objectNouns)
	goodsNoun     = regexp.MustCompile(`^(?:` + goodsNouns + `)$`)
	complaint     = regexp.MustCompile(complaints)
	leadingTerms  = regexp.MustCompile(`^(?:` + terms + `)+`)
	trailingTerms = regexp.MustCompile(`(?:` + terms + `)+$`)
	// afterBareName matches the words that follow a name even if no noun has introduced it, as in 华为手机库存不足.
	afterBareName = regexp.MustCompile(`的?(?:库存|余额|积分)(?:不足|不够)|的(?:库存|余额|积分|账[户号])|已?(?:下架|售[罄完]|缺货|停售)|` +
		`暂?(?:不在|超出|不支持|无法)配送`)
)

// withoutChineseNames removes the names of products, people and places from a Chinese clause.
func withoutChineseNames(clause string) string {
	var kept strings.Builder
	first := namedNoun.FindStringIndex(clause)
	if at := afterBareName.FindStringIndex(clause); at != nil && (first == nil || first[0] >= at[0]) && !complaint.MatchString(clause[:at[0]]) {
		kept.WriteString(withoutName(clause[:at[0]], 2))
		clause = clause[at[0]:]
	}
	for {
		nouns := namedNoun
		if complaint.MatchString(kept.String() + clause[:indexOrEnd(nounOfObject, clause)]) {
			nouns = nounOfObject
		}
		at := nouns.FindStringIndex(clause)
		if at == nil {
			return kept.String() + clause
		}
		noun, rest := clause[at[0]:at[1]], clause[at[1]:]
		kept.WriteString(clause[:at[1]])
		end := min(indexOrEnd(complaint, rest), indexOrEnd(namedNoun, rest))
		switch name := rest[:end]; {
		case complaint.MatchString(kept.String() + rest):
			kept.WriteString(withoutName(name, 2))
		case goodsNoun.MatchString(noun): // without a known complaint, two characters are more likely an unknown one
			kept.WriteString(withoutName(name, 3))
		default:
			kept.WriteString(name)
		}
		clause = rest[end:]
	}
}

// withoutName returns the common terms at both ends of a text, unless fewer than minRunes characters are between them.
func withoutName(text string, minRunes int) string {
	before := leadingTerms.FindString(text)
	after := trailingTerms.FindString(text[len(before):])
	if utf8.RuneCountInString(text[len(before):len(text)-len(after)]) < minRunes {
		return text
	}
	return before + after
}

// indexOrEnd returns the start of the first match, or the length of the text if there is none.
func indexOrEnd(re *regexp.Regexp, text string) int {
	if at := re.FindStringIndex(text); at != nil {
		return at[0]
	}
	return len(text)
}
