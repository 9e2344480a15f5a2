CREATE TABLE bookings<<copy>> (id int);
CREATE PROCEDURE book<<copy>>(booking int) LANGUAGE plpgsql AS $$
BEGIN
    PERFORM set_config('app.user_id', '7', true);
    INSERT INTO bookings<<copy>> VALUES (booking);
END $$;

CREATE TABLE notes<<copy>> (id int, author int DEFAULT current_setting('app.user_id', true)::int);
CREATE TABLE visits<<copy>> (id int, visitor text DEFAULT coalesce(current_setting('app.user_id', true), 'system'));
