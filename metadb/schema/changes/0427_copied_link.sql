-- The packages that release 0.5.0 has linked by the label of a copied image. See link_unconfirmed().
CREATE TABLE copied_link (
	package_id bigint PRIMARY KEY
);
